---
- name: Find your tasks before a service moves
  ansible.builtin.set_fact:
    holdfast_patch_file: "{{ lookup('ansible.builtin.first_found', {'files': [holdfast_patch_tasks], 'paths': [playbook_dir, playbook_dir ~ '/tasks']}) }}"

- name: Read the state of each machine
  holdfast.ha.facts:
    witness_of: "{{ holdfast_witness_of }}"
  register: holdfast_read

- name: Keep it for the other hosts
  ansible.builtin.set_fact:
    holdfast_patch_seen: "{{ holdfast_read.ansible_facts.holdfast }}"

- name: Choose the order
  ansible.builtin.set_fact:
    holdfast_patch_order: "{{ holdfast_patch_seen_on | holdfast.ha.patch_order }}"

- name: Patch one node after another
  ansible.builtin.include_tasks: turn.yml
  loop: "{{ holdfast_patch_order }}"
  loop_control:
    loop_var: holdfast_turn
