---
- name: Say that this machine would join
  ansible.builtin.debug:
    msg: "{{ holdfast_node }} would join the cluster {{ holdfast_file.name }}"
  changed_when: true
  when: ansible_check_mode

- name: Join with a token that no log shows
  when: not ansible_check_mode
  block:
    - name: Make a token
      holdfast.ha.clmgr:
        command: [add, token, "{{ holdfast_node }}", TTL=10m]
      delegate_to: "{{ holdfast_next.ask }}"
      register: holdfast_token
      no_log: true

    - name: Join the cluster
      holdfast.ha.clmgr:
        command: [join, cluster, TOKEN=-]
        stdin: "{{ holdfast_token.result.token }}"
        witness_of: "{{ holdfast_witness_of_file }}"
      throttle: 1
      no_log: true
  rescue:
    - name: Say why this machine could not join
      ansible.builtin.fail:
        msg: "{{ ansible_failed_result.msg }}"
