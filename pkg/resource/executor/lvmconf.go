package executor

// This file has the settings that make LVM's output the same in every version and under every lvm.conf.

// LVMOutputConfig is a value for the option --config, which overrides lvm.conf, lvmlocal.conf and profiles. LVM 2.02.158 and
// later know all of these settings.
//
// Since 2.03.26, LVM moves its messages into a JSON report unless report_command_log is 0. With
// binary_values_as_numeric, a disk that is present has pv_missing "0" instead of "". The separator of lists divides
// tags. The others change the layout of lines.
const LVMOutputConfig = `log/report_command_log=0 log/verbose=0 log/silent=0 log/command_names=0 log/prefix="  " ` +
	`report/output_format="basic" report/binary_values_as_numeric=0 report/list_item_separator="," report/compact_output=0 ` +
	`report/compact_output_cols="" report/buffered=1 report/prefixes=0 report/columns_as_rows=0`
