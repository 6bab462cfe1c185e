---
- name: Apply the cluster file
  holdfast.ha.definition:
    cluster: "{{ holdfast_cluster }}"
    may_stop: "{{ holdfast_may_stop }}"
  delegate_to: "{{ holdfast_next.ask }}"
  run_once: true

- name: Let new machines join
  ansible.builtin.import_tasks: join.yml
  when: not holdfast_seen.facts.member and inventory_hostname != holdfast_next.ask

- name: Ask one node for the rest
  delegate_to: "{{ holdfast_next.ask }}"
  run_once: true
  block:
    - name: Read the repositories
      holdfast.ha.clmgr:
        command: [-v, query, repository]
      register: holdfast_volumes
      when: holdfast_format_disks is truthy

    # clmgr refuses a disk that has a file system, or the volume of another cluster.
    - name: Format the named disks
      holdfast.ha.clmgr:
        command: [-f, format, repository, "{{ item }}"]
      loop: "{{ holdfast_volumes.result | default([]) | holdfast.ha.to_format(holdfast_format_disks) }}"

    # Cluster services that somebody has stopped stay stopped.
    - name: Start cluster services on the new nodes
      holdfast.ha.clmgr:
        command: [online, node, "{{ holdfast_unstarted | join(',') }}"]
        may_stop: "{{ holdfast_may_stop }}"
      when: holdfast_unstarted | length > 0 and not ansible_check_mode
      vars:
        holdfast_unstarted: "{{ holdfast_seen_on | holdfast.ha.to_start(holdfast_file) }}"

- name: Note that cluster services have run here
  holdfast.ha.note:
    name: unstarted
    state: absent
  when: holdfast_node in holdfast_seen_on | holdfast.ha.to_start(holdfast_file)

- name: Ask one node for the end
  delegate_to: "{{ holdfast_next.ask }}"
  run_once: true
  block:
    - name: Look for replicated data that has no source yet
      holdfast.ha.clmgr:
        command: [query, status]
      register: holdfast_status
      when: holdfast_first_data is truthy

    - name: Say whose data counts
      holdfast.ha.clmgr:
        command: "{{ item }}"
        may_stop: "{{ holdfast_may_stop }}"
      loop: "{{ holdfast_status.result | default({}) | holdfast.ha.first_starts(holdfast_first_data) }}"

    - name: Wait until the cluster is well
      holdfast.ha.check:
        accept: "{{ holdfast_accepted_problems }}"
        wait: "{{ holdfast_wait }}"
