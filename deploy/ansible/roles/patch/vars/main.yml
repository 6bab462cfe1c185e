---
# With the strategy free, some hosts are not so far yet.
holdfast_patch_ready: "{{ ansible_play_batch | map('extract', hostvars) | selectattr('holdfast_patch_seen', 'defined') | map(attribute='inventory_hostname') }}"
holdfast_patch_seen_on: "{{ dict(holdfast_patch_ready | zip(holdfast_patch_ready | map('extract', hostvars, 'holdfast_patch_seen'))) }}"
