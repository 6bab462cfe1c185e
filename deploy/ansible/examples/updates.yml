---
- name: Install all updates
  ansible.builtin.apt:
    update_cache: true
    upgrade: safe
  register: updates

- name: Reboot # noqa: no-handler
  ansible.builtin.reboot:
  when: updates.changed
