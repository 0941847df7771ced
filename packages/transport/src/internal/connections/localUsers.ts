/** On Linux, a node without credentials talks over loopback only to its own user and root. */
import { readFile } from "node:fs/promises"
import { isIP, Socket } from "node:net"
import { isLocal } from "../../Address.ts"
import { refuse } from "../../Handshake.ts"
import { isGuarded, type TcpOptions } from "../../TcpOptions.ts"
import { type Ending, Lost } from "./closeReason.ts"
import type { NodeContext } from "./conversation.ts"
import { type Owner, SocketOwners } from "./socketOwners.ts"

const owners = new SocketOwners()

const textOf = (path: string): Promise<string | undefined> => readFile(path, "latin1").catch(() => undefined)

/** In a user namespace, all unmapped users appear under one ID, which therefore identifies no user. */
const findUnmappedId = async (): Promise<number | undefined> => {
  if (/^\s*0\s+0\s+4294967295\s*$/.test(await textOf("/proc/self/uid_map") ?? "0 0 4294967295")) return undefined
  return Number(await textOf("/proc/sys/kernel/overflowuid") ?? 65_534)
}

const closed = new Lost({ detail: "the peer closed the connection" })

/** Returns why a node of the user `own` does not admit a socket's owner, or undefined if it does. */
export const judge = (owner: Owner, own: number | undefined, unmapped: number | undefined): Ending | undefined => {
  if (owner === "closed") return closed
  const isKnown = owner !== "unknown" && owner !== unmapped
  if (isKnown && (owner === 0 || owner === own)) return undefined
  const cause = isKnown ? `the peer runs as user ${owner}` : "/proc/net/tcp is unreadable or lacks the peer's user"
  return refuse(
    "Secret",
    `a node without a secret admits only its own user and root, but ${cause}. Set RAFT_TCP_SECRET for the nodes and ` +
      "their clients, or admit everyone with `allowsInsecure` (RAFT_ALLOWS_INSECURE=true)"
  )
}

const judgeSocket = async (
  { localAddress, localPort, remoteAddress, remotePort }: Socket,
  unmappedId: Promise<number | undefined>
) => {
  if (!localAddress || !localPort || !remoteAddress || !remotePort) return closed
  const owner = await owners.find({ host: remoteAddress, port: remotePort }, { host: localAddress, port: localPort })
  return judge(owner, process.geteuid?.(), await unmappedId)
}

/**
 * Returns a node's check, if it needs one. It also covers dialled connections, because another user can listen on the
 * port of a stopped member.
 */
export const checkFor = (options: TcpOptions): NodeContext["checkUser"] => {
  if (process.platform !== "linux" || isGuarded(options) || options.allowsInsecure === true) return undefined
  const unmappedId = findUnmappedId()
  return (socket, isDialled) => {
    // A Unix socket has no IP address. The permissions of its file decide who connects.
    if (!(socket instanceof Socket) || isIP(socket.localAddress ?? "") === 0) return undefined
    const host = socket.remoteAddress?.replace(/^::ffff:/, "")
    const isOtherMachine = isDialled && host !== undefined && !isLocal({ host, port: 0 })
    return isOtherMachine
      ? undefined
      : judgeSocket(socket, unmappedId).catch(() => judge("unknown", undefined, undefined))
  }
}
