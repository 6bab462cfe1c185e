---
- name: Read the state of this node
  holdfast.ha.facts:
    witness_of: "{{ holdfast_witness_of }}"
  register: holdfast_before

- name: Keep what must go on running
  ansible.builtin.set_fact:
    holdfast_patch_node: "{{ holdfast_before.ansible_facts.holdfast.node }}"
    holdfast_patch_groups: "{{ holdfast_before.ansible_facts.holdfast.groups | dict2items | selectattr('value') | map(attribute='key') }}"

# After a run that broke off here, the cluster is not well until this node is back.
- name: Wait until the cluster is well
  holdfast.ha.check:
    witness_of: "{{ holdfast_witness_of }}"
    accept: "{{ holdfast_accepted_problems }}"
    wait: "{{ holdfast_wait }}"
  when: "'patching' not in holdfast_before.ansible_facts.holdfast.notes"

- name: Note that this node is being patched
  holdfast.ha.note:
    name: patching

- name: Empty the node
  when: not holdfast_witness_of
  block:
    - name: Move the groups away, and stop cluster services
      holdfast.ha.clmgr:
        command: [offline, node, "{{ holdfast_patch_node }}", MANAGE=move]

    - name: See that the groups are healthy on the other nodes
      holdfast.ha.check:
        only_groups: "{{ holdfast_patch_groups }}"
        accept: "{{ holdfast_accepted_problems }}"
        wait: "{{ holdfast_wait }}"
        soak: "{{ holdfast_patch_soak }}"
  rescue:
    - name: Give up before the last good node is touched
      ansible.builtin.import_tasks: retreat.yml

- name: Run your tasks
  ansible.builtin.include_tasks: "{{ holdfast_patch_file }}"

- name: Run their handlers while the node is empty
  ansible.builtin.meta: flush_handlers

- name: Start cluster services again
  holdfast.ha.clmgr:
    command: [online, node, "{{ holdfast_patch_node }}"]
  register: holdfast_started
  # After a reboot, ssh may answer before the daemon does.
  until: holdfast_started.code | default('') not in ['unreachable', 'unavailable']
  retries: "{{ holdfast_wait | int // 2 + 1 }}"
  delay: 2
  when: not holdfast_witness_of

- name: Note that this node is back
  holdfast.ha.note:
    name: patching
    state: absent

- name: Wait until the cluster is well again
  holdfast.ha.check:
    witness_of: "{{ holdfast_witness_of }}"
    accept: "{{ holdfast_accepted_problems }}"
    wait: "{{ holdfast_wait }}"
