---
# meta/argument_specs.yml describes these.
holdfast_witness_of: ""
holdfast_patch_soak: 10
holdfast_accepted_problems: []
holdfast_wait: 120
