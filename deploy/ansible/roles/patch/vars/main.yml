---
holdfast_patch_seen_on: "{{ dict(ansible_play_batch | zip(ansible_play_batch | map('extract', hostvars, 'holdfast_patch_seen'))) }}"
