package keepalived

import "strings"

// named lists the keywords whose first argument is shown in the report.
var named = strings.Fields(`vrrp_instance vrrp_sync_group vrrp_script vrrp_track_process track_file vrrp_track_file
	virtual_server virtual_server_group bfd_instance interface state priority virtual_router_id router_id advert_int
	preempt_delay unicast_src_ip mcast_src_ip interval timeout fall rise weight user script_user`)

// blocks lists the keywords that have a block, apart from the lists of an instance.
var blocks = strings.Fields(`global_defs vrrp_instance vrrp_sync_group vrrp_script vrrp_track_process vrrp_track_file
	virtual_server virtual_server_group static_ipaddress notification_email authentication track_bfd`)

// A verdict is the outcome of keywords that become nothing in the cluster file.
type verdict struct {
	keywords []string
	text     string
	refused  bool
}

const (
	noVRRP      = "not needed: Holdfast does not speak VRRP, so it cannot share an address with keepalived or a router"
	announces   = "Holdfast announces a moved address by itself"
	noBalancer  = "Holdfast does not balance load (LVS). Keep keepalived for that, or use haproxy"
	ownMAC      = "the address uses the interface's own MAC address, which Holdfast announces after a move"
	noFilter    = "Holdfast sets no firewall rules, so the node accepts packets for the address"
	noEffect    = "it has no effect, because "
	ownLinks    = "Holdfast watches the interfaces by itself; see docs/tasks/networks.md"
	onlyForLVS  = "it only concerns the load balancer"
	ownSchedule = "Holdfast has its own heartbeats and timing; see docs/reference/timing.md"
)

var topVerdicts = []verdict{
	{keywords: strings.Fields("linkbeat_interfaces linkbeat_use_polling interface_up_down_delays"), text: ownLinks},
	{keywords: strings.Fields("garp_group"), text: announces},
	{keywords: strings.Fields("SSL net_namespace_ipvs"), text: onlyForLVS},
	{keywords: strings.Fields("instance use_pid_dir child_wait_time namespace_with_ipsets"), text: "it only concerns keepalived's own processes"},
	{keywords: strings.Fields("track_group"), text: "Holdfast moves no group for the loss of a static address or route"},
	{keywords: strings.Fields("bfd_instance"), text: "Holdfast does not speak BFD", refused: true},
	{keywords: strings.Fields("static_routes static_rules"), refused: true,
		text: "Holdfast keeps no routes or rules that stay on a node; put them into the system's network configuration"},
}

var globalVerdicts = []verdict{
	{keywords: strings.Fields(`vrrp_mcast_group4 vrrp_mcast_group6 vrrp_version vrrp_check_unicast_src vrrp_skip_check_adv_addr
		vrrp_lower_prio_no_advert vrrp_higher_prio_send_advert log_unknown_vrids v3_checksum_as_v2 disable_local_igmp
		vrrp_rx_bufs_policy vrrp_rx_bufs_multiplier vmac_prefix vmac_addr_prefix`), text: noVRRP},
	{keywords: strings.Fields(`vrrp_garp_master_delay vrrp_garp_master_repeat vrrp_garp_lower_prio_delay vrrp_garp_lower_prio_repeat
		vrrp_garp_master_refresh vrrp_garp_master_refresh_repeat vrrp_garp_interval vrrp_gna_interval vrrp_min_garp
		vrrp_garp_extra_if`), text: announces},
	{keywords: strings.Fields("vrrp_down_timer_adverts vrrp_startup_delay vrrp_delay_after_boot"), text: ownSchedule},
	{keywords: strings.Fields(`vrrp_strict vrrp_iptables vrrp_ipsets nftables nftables_priority nftables_counters nftables_ifindex`), text: noFilter},
	{keywords: strings.Fields(`lvs_id lvs_sync_daemon lvs_timeouts lvs_flush lvs_flush_on_stop lvs_flush_onstop nftables_ipvs
		nftables_ipvs_priority nftables_ipvs_start_fwmark checker_log_all_failures smtp_alert_checker no_checker_emails
		rs_init_notifies lvs_notify_fifo lvs_notify_fifo_script net_namespace_ipvs`), text: onlyForLVS},
	{keywords: strings.Fields("linkbeat_use_polling dynamic_interfaces default_interface"), text: ownLinks},
	{keywords: strings.Fields(`snmp_socket enable_snmp_vrrp enable_snmp_checker enable_snmp_rfc enable_snmp_rfcv2 enable_snmp_rfcv3
		enable_snmp_keepalived enable_traps enable_dbus dbus_service_name dbus_no_interface_name`),
		text: "Holdfast has its own interfaces for monitoring; see docs/tasks/monitoring.md"},
	{keywords: strings.Fields("enable_script_security"),
		text: "Holdfast always refuses to run a script as root if another user can change it. Like keepalived, " +
			"it does not check the programs that a script calls"},
	{keywords: strings.Fields("smtp_helo_name smtp_connect_timeout no_email_faults"), text: "Holdfast has its own way of sending mail; see docs/tasks/notifications.md"},
	{keywords: strings.Fields(`tmp_config_directory config_save_dir process_names process_name vrrp_process_name checker_process_name
		lvs_process_name bfd_process_name max_auto_priority min_auto_priority_delay vrrp_priority checker_priority
		bfd_priority vrrp_no_swap checker_no_swap bfd_no_swap vrrp_cpu_affinity checker_cpu_affinity bfd_cpu_affinity
		vrrp_rt_priority checker_rt_priority bfd_rt_priority vrrp_rlimit_rttime checker_rlimit_rttime bfd_rlimit_rttime
		vrrp_rlimit_rtime checker_rlimit_rtime bfd_rlimit_rtime vrrp_netlink_cmd_rcv_bufs vrrp_netlink_cmd_rcv_bufs_force
		vrrp_netlink_monitor_rcv_bufs vrrp_netlink_monitor_rcv_bufs_force lvs_netlink_cmd_rcv_bufs
		lvs_netlink_cmd_rcv_bufs_force lvs_netlink_monitor_rcv_bufs lvs_netlink_monitor_rcv_bufs_force
		process_monitor_rcv_bufs process_monitor_rcv_bufs_force umask random_seed reload_check_config include_check
		reload_time_file reload_repeat reload_file data_use_instance use_symlink_paths json_version iproute_usr_dir
		iproute_etc_dir state_file_location stats_file_location json_file_location instance use_pid_dir child_wait_time
		namespace_with_ipsets startup_script_timeout shutdown_script_timeout vrrp_notify_priority_changes
		fifo_write_vrrp_states_on_reload`), text: "it only concerns keepalived's own processes"},
	{keywords: strings.Fields("startup_script shutdown_script"), refused: true,
		text: "Holdfast runs no script when its daemon starts or stops; run it from a unit of systemd"},
	{keywords: strings.Fields("notify_fifo notify_fifo_script vrrp_notify_fifo vrrp_notify_fifo_script"), refused: true,
		text: "Holdfast writes to no FIFO; use commands around events (docs/tasks/events.md)"},
}

// instanceVerdicts also serves sync groups.
var instanceVerdicts = []verdict{
	{keywords: strings.Fields(`virtual_router_id version native_ipv6 mcast_dst_ip track_src_ip check_unicast_src unicast_fault_no_peer
		unicast_ttl old_unicast_checksum lower_prio_no_advert higher_prio_send_advert skip_check_adv_addr
		kernel_rx_buf_size v3_checksum_as_v2 debug notify_priority_changes thread_timer_expired`), text: noVRRP},
	{keywords: strings.Fields("authentication auth_type auth_pass"), text: "not needed: the nodes know each other by certificates"},
	{keywords: strings.Fields("advert_int down_timer_adverts fault_init_exit_delay"), text: ownSchedule},
	{keywords: strings.Fields(`garp_master_delay garp_master_repeat garp_lower_prio_delay garp_lower_prio_repeat garp_master_refresh
		garp_master_refresh_repeat garp_extra_if`), text: announces},
	{keywords: strings.Fields("use_vmac use_vmac_addr vmac_xmit_base use_ipvlan"), text: ownMAC},
	{keywords: strings.Fields("accept"), text: "the node always accepts packets for the address"},
	{keywords: strings.Fields("no_accept strict_mode"), text: noFilter},
	{keywords: strings.Fields("promote_secondaries"), text: "Holdfast keeps the other addresses of a subnet when it removes one"},
	{keywords: strings.Fields("linkbeat_use_polling"), text: ownLinks},
	{keywords: strings.Fields("dont_track_primary"), text: "Holdfast always moves an address off a node that has lost its network"},
	{keywords: strings.Fields("lvs_sync_daemon_interface"), text: onlyForLVS},
	{keywords: strings.Fields("preempt_delay"), text: "the group falls back without this delay. To choose the time, use fallback_at or NFB"},
	{keywords: strings.Fields("global_tracking sync_group_tracking_weight"), text: "conditions always count for the whole group"},
	{keywords: strings.Fields("notify_master_rx_lower_pri"), text: "never run, because two nodes never hold one group"},
	{keywords: strings.Fields("notify_deleted"), text: "not run: a group that is deleted runs its stop script"},
	{keywords: strings.Fields("vrf"), text: "Holdfast's heartbeats cannot run in a VRF", refused: true},
	{keywords: strings.Fields("track_bfd"), text: "Holdfast does not speak BFD; a ping condition may serve instead", refused: true},
}

// ruled lists the keywords that have rules of their own, to recognise their misspellings.
var ruled = strings.Fields(`state interface priority nopreempt preempt smtp_alert router_id script_user smtp_server
	notification_email_from unicast_src_ip mcast_src_ip interval timeout weight fall rise init_fail`)
