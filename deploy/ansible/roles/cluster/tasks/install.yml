---
- name: Install the packages
  holdfast.ha.package:
    directory: "{{ holdfast_packages }}"
    repository: "{{ holdfast_repository }}"
    key: "{{ holdfast_repository_key }}"
    version: "{{ holdfast_version }}"
  register: holdfast_package
