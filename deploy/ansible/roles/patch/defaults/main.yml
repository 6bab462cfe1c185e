---
# meta/argument_specs.yml describes these.
holdfast_witness_of: ""
holdfast_may_stop: false
holdfast_patch_soak: 10
holdfast_accepted_problems: []
holdfast_wait: 120
