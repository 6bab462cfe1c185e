---
- name: Work on this machine while no other is out
  block:
    - name: Note that its patch is not complete
      ansible.builtin.set_fact:
        holdfast_patch_done: false

    - name: Empty this machine, if the cluster can do without it
      holdfast.ha.evacuate:
        witness_of: "{{ holdfast_witness_of }}"
        accept: "{{ holdfast_accepted_problems }}"
        may_stop: "{{ holdfast_may_stop }}"
        wait: "{{ holdfast_wait }}"
        soak: "{{ holdfast_patch_soak }}"
        take_turn: true
      register: holdfast_emptied

    - name: Patch it and bring it back
      ansible.builtin.include_tasks: work.yml
      when: holdfast_emptied.node is defined # also if the play ignores errors
  always:
    # A node that has failed stays out, and that keeps the next run from all others.
    - name: End its turn
      holdfast.ha.turn:
        witness_of: "{{ holdfast_witness_of }}"
        work: patch
        state: absent
        succeeded: "{{ holdfast_patch_done }}"
