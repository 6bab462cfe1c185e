---
- name: Touch no other node after a failure
  ansible.builtin.fail:
    msg: "{{ holdfast_turn }} was not patched, because {{ holdfast_patch_order | difference(ansible_play_batch) | join(', ') }} has failed or was ended"
  when: holdfast_patch_order | difference(ansible_play_batch) | length > 0
  run_once: true

- name: Patch {{ holdfast_turn }}
  ansible.builtin.include_tasks: node.yml
  when: inventory_hostname == holdfast_turn
