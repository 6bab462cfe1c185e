---
- name: Upgrade {{ holdfast_turn }}
  delegate_to: "{{ holdfast_turn }}"
  run_once: true # so a failure ends the play for all
  vars:
    holdfast_of_turn: "{{ hostvars[holdfast_turn].holdfast_seen }}"
    holdfast_check:
      witness_of: "{{ holdfast_file.name if holdfast_of_turn.node in holdfast_file.witnesses else '' }}"
  block:
    - name: Wait until no other machine is in maintenance, before the upgrade of {{ holdfast_turn }}
      holdfast.ha.turn:
        witness_of: "{{ holdfast_check.witness_of }}"
        work: upgrade
        wait: "{{ holdfast_wait }}"
      when: holdfast_of_turn.facts.member and holdfast_of_turn.facts.answers

    - name: Wait until the cluster is well, before the upgrade of {{ holdfast_turn }}
      holdfast.ha.check:
        witness_of: "{{ holdfast_check.witness_of }}"
        accept: "{{ holdfast_accepted_problems }}"
        wait: "{{ holdfast_wait }}"
      when: holdfast_of_turn.facts.member

    - name: Install the new packages on {{ holdfast_turn }}
      holdfast.ha.package:
        directory: "{{ holdfast_packages }}"
        repository: "{{ holdfast_repository }}"
        key: "{{ holdfast_repository_key }}"
        version: "{{ holdfast_version }}"
        upgrade: true

    - name: Wait until the cluster is well, after the upgrade of {{ holdfast_turn }}
      holdfast.ha.check:
        witness_of: "{{ holdfast_check.witness_of }}"
        accept: "{{ holdfast_accepted_problems }}"
        wait: "{{ holdfast_wait }}"
      when: holdfast_of_turn.facts.member
  always:
    - name: End the turn of {{ holdfast_turn }}
      holdfast.ha.turn:
        witness_of: "{{ holdfast_check.witness_of }}"
        work: upgrade
        state: absent
      when: holdfast_of_turn.facts.member and holdfast_of_turn.facts.answers
