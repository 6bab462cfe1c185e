---
- name: Patch the machines one by one
  hosts: all
  become: true
  gather_facts: false
  roles:
    - role: holdfast.ha.patch
      holdfast_patch_tasks: updates.yml
