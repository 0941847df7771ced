/**
 * Stands in for the pod network: one bridge, and a network namespace for each pod. There is no route to the outside.
 */
import { sh } from "./shell.ts"

export const gateway = "10.244.0.1"

export interface Link {
  /** The name of the network namespace, and of its port on the bridge. */
  readonly name: string
  readonly ip: string
}

/** The bridge has a fixed hardware address, because it would otherwise change as pods come and go. */
export const createBridge = (): Promise<void> =>
  sh(`mount -t tmpfs run /run
    ip link set lo up
    ip link add name pods address 02:00:00:00:00:01 type bridge
    ip addr add ${gateway}/16 dev pods
    ip link set pods up`)

/** Connects the pod with this serial number, so that no address is used twice. */
export const connect = async (serial: number): Promise<Link> => {
  const [name, ip] = [`pod-${serial}`, `10.244.${1 + (serial >> 8)}.${serial & 255}`]
  await sh(`ip netns add ${name}
    ip link add name ${name} type veth peer name eth0 netns ${name}
    ip link set ${name} master pods up
    ip -n ${name} addr add ${ip}/16 dev eth0
    ip -n ${name} link set eth0 up
    ip -n ${name} link set lo up`)
  return { name, ip }
}

export const disconnect = ({ name }: Link): Promise<void> => sh(`ip link del ${name}; ip netns del ${name}`)
