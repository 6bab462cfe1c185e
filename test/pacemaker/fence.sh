#!/bin/sh
# A stand-in for a power switch, which needs no time. It asks the test to switch a machine off, and never switches one on.
while IFS== read -r key value; do
    case $key in
    action) action=$value ;;
    port | plug) node=$value ;;
    esac
done
case $action in
metadata)
    echo '<?xml version="1.0"?><resource-agent name="fence_room" shortdesc="A stand-in"><longdesc>A stand-in for a power switch</longdesc>
<parameters><parameter name="action"><content type="string"/></parameter><parameter name="port"><content type="string"/></parameter></parameters>
<actions><action name="off"/><action name="monitor"/><action name="metadata"/></actions></resource-agent>' ;;
monitor) ;;
off)
    touch "/mnt/shared/$node.off"
    while [ -e "/mnt/shared/$node.off" ]; do sleep 0.01; done ;;
*) exit 1 ;;
esac
