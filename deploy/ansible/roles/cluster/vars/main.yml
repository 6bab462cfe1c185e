---
holdfast_file: "{{ holdfast_cluster | holdfast.ha.outline }}"
holdfast_witness_of_file: "{{ holdfast_file.name if holdfast_node in holdfast_file.witnesses else '' }}"
holdfast_seen_on: "{{ dict(ansible_play_batch | zip(ansible_play_batch | map('extract', hostvars, 'holdfast_seen'))) }}"
