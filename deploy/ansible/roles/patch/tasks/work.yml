---
- name: Run your tasks
  ansible.builtin.include_tasks: "{{ holdfast_patch_file }}"

- name: Run their handlers while the node is empty
  ansible.builtin.meta: flush_handlers

- name: Start cluster services again
  holdfast.ha.clmgr:
    command: [online, node, "{{ holdfast_emptied.node }}"]
  register: holdfast_started
  # After a reboot, ssh may answer before the daemon does, and the daemon before the cluster knows of its boot.
  until: holdfast_started.code | default('') not in ['unreachable', 'unavailable', 'uncertain', 'refused']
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

- name: Note that its patch is complete
  ansible.builtin.set_fact:
    holdfast_patch_done: true
