#!/bin/bash
# A STAND-IN for two cloud agents of resource-agents 4.14, written from their source. It calls only the lab's router.
#
#   ocf:cllab:move-ip  like aws-vpc-move-ip: removes and adds the address itself, and checks the route only in a start
#                      or in a monitor with interval 0, unless monapi is set
#   ocf:cllab:vip      like awsvip: leaves the address alone, and ends a failed start with "not running"
#
# Both report "not running" when the API fails. Each action is noted in /shared/route-agent.log.
agent=${0##*/} action=$1 node=$(</etc/hostname)
ip=${OCF_RESKEY_ip:-} interface=${OCF_RESKEY_interface:-eth0}
success=0 failed=1 unimplemented=3 not_running=7

# Whoever names a routing table gets the real CLI's login: a profile below HOME, or a role and a region.
logged_in() {
	[ -z "${OCF_RESKEY_routing_table:-}" ] && return
	case ${OCF_RESKEY_auth_type:-key} in
	key) [ -e "$HOME/.aws/config" ] || { echo "The config profile (default) could not be found" >&2 && false; } ;;
	role) [ -n "${OCF_RESKEY_region:-}" ] || { echo "a role needs a region" >&2 && false; } ;;
	*) false ;;
	esac
}

api() (
	logged_in || exit 255
	exec 3<>/dev/tcp/@API@ && echo "$*" >&3 && read -rt 60 result text <&3 && [ "$result" = ok ] && echo "$text" && exit
	echo "the call $1 failed: ${text:-no answer}" >&2
	exit 255
)

routed_here() { [ "$(api describe "$ip")" = "$node" ]; }

move-ip_monitor() {
	if [ "${OCF_RESKEY_monapi:-}" = true ] || [ "$action" = start ] ||
		{ [ "$action" = monitor ] && [ "${OCF_RESKEY_CRM_meta_interval-0}" = 0 ]; }; then
		routed_here
		local elsewhere=$?
		sleep 1
		[ $elsewhere = 0 ] || return $not_running
	fi
	[ -n "$(ip addr show to "$ip" up)" ] || return $not_running
}

drop() {
	ip addr delete "$ip/32" dev "$interface" 2>/dev/null || return $failed
	ip route show to exact "$ip/32" dev "$interface" | xargs -r ip route delete
	ip route show table local to exact "$ip/32" dev "$interface" | xargs -r ip route delete
	return $success
}

move-ip_start() {
	move-ip_monitor && return
	api replace "$ip" "$node" >/dev/null || return $failed
	sleep 1
	drop
	ip addr add "$ip/32" dev "$interface" && move-ip_monitor || return $failed
}

move-ip_stop() {
	move-ip_monitor || return $success
	drop && ! move-ip_monitor || return $failed
}

vip_monitor() { routed_here || return $not_running; }

assign() {
	api replace "$ip" "$1" >/dev/null
	local refused=$?
	sleep "${OCF_RESKEY_api_delay:-3}"
	[ $refused = 0 ] || return $not_running
}

vip_start() { vip_monitor || assign "$node"; }
vip_stop() { ! vip_monitor || assign ""; }

if [ "$action" = meta-data ]; then
	[ "$agent" = vip ] && limit=30s || limit=180s
	cat <<END
<?xml version="1.0"?>
<resource-agent name="$agent" version="1.0">
<version>1.0</version>
<longdesc lang="en">Stand-in for a cloud's agent. It changes a route in the router of a cllab lab.</longdesc>
<shortdesc lang="en">Stand-in for a cloud's agent</shortdesc>
<parameters>
<parameter name="ip" required="1"><shortdesc lang="en">The address</shortdesc><content type="string"/></parameter>
<parameter name="routing_table"><shortdesc lang="en">Asks for a login; the router has one table</shortdesc><content type="string"/></parameter>
<parameter name="auth_type"><shortdesc lang="en">key or role</shortdesc><content type="string" default="key"/></parameter>
<parameter name="region"><shortdesc lang="en">Needed with a role</shortdesc><content type="string"/></parameter>
<parameter name="interface"><shortdesc lang="en">move-ip: its interface</shortdesc><content type="string" default="eth0"/></parameter>
<parameter name="monapi"><shortdesc lang="en">move-ip: always check the route</shortdesc><content type="boolean" default="false"/></parameter>
<parameter name="api_delay"><shortdesc lang="en">vip: seconds of rest after a change</shortdesc><content type="integer" default="3"/></parameter>
</parameters>
<actions>
<action name="start" timeout="$limit"/>
<action name="stop" timeout="$limit"/>
<action name="monitor" depth="0" timeout="30s" interval="60s"/>
<action name="validate-all" timeout="5s"/>
<action name="meta-data" timeout="5s"/>
</actions>
</resource-agent>
END
	exit
fi

echo "$node $action" >>/shared/route-agent.log
case $action in
start | stop | monitor) "${agent}_$action" ;;
validate-all) command -v ip >/dev/null ;;
*) exit $unimplemented ;;
esac
