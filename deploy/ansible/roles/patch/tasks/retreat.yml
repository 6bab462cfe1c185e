---
- name: Keep the reason
  ansible.builtin.set_fact:
    holdfast_patch_reason: "{{ ansible_failed_result.msg }}"

# A node that an earlier run has begun to patch may be broken, so it takes no group.
- name: Let this node serve again
  when: "'patching' not in holdfast_before.ansible_facts.holdfast.notes"
  block:
    - name: Start cluster services on the untouched node
      holdfast.ha.clmgr:
        command: [online, node, "{{ holdfast_patch_node }}"]

    - name: Note that this node was not patched
      holdfast.ha.note:
        name: patching
        state: absent

- name: Say why this node was not patched
  ansible.builtin.fail:
    msg: "{{ inventory_hostname }} was not patched, because its groups are not well without it: {{ holdfast_patch_reason }}"
