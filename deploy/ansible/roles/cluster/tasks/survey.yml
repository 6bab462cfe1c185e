---
- name: Read the state of each machine
  holdfast.ha.facts:
    witness_of: "{{ holdfast_witness_of_file }}"
  register: holdfast_read

# Facts may come from a cache, and another variable may hide them. So the role decides by its own copy.
- name: Keep it for the other hosts
  ansible.builtin.set_fact:
    holdfast_seen:
      node: "{{ holdfast_node }}"
      facts: "{{ holdfast_read.ansible_facts.holdfast }}"

- name: Decide which node to ask
  ansible.builtin.set_fact:
    holdfast_next: "{{ holdfast_seen_on | holdfast.ha.survey(holdfast_file, holdfast_format_disks) }}"
  run_once: true

- name: Stop if it is not safe to go on
  ansible.builtin.fail:
    msg: "{{ holdfast_next.error }}"
  when: holdfast_next.error is defined
  run_once: true
