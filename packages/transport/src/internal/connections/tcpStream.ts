/** Opens the outbound sockets of `TcpTransport`, with or without TLS. */
import type { Membership } from "effect-raft/engine"
import * as Effect from "effect/Effect"
import * as Net from "node:net"
import { setImmediate } from "node:timers"
import * as Tls from "node:tls"
import { type Address, faultOfMember, locate, type SocketFile } from "../../Address.ts"
import { anyNode, faultOfName, refuse } from "../../Handshake.ts"
import type { Credentials } from "../tls/credentials.ts"
import { type Ending, endingOf, Lost, type NodeContext } from "./conversation.ts"
import { RecordOrder } from "./recordOrder.ts"

/**
 * Validates a member's ID and address. Returns a message if other nodes cannot dial the member, and undefined
 * otherwise.
 *
 * @category guards
 */
export const faultOf = ({ address, id }: Membership.Member): string | undefined =>
  faultOfName("a node", id) ?? faultOfMember(address)

/**
 * If this node's certificate is invalid, adds the validation error to the close reason. A peer that rejects the
 * certificate gives no details: it only disconnects or sends a TLS alert code.
 */
export const withCertificateError = (credentials: Credentials | undefined) => (closeReason: Ending): Ending => {
  if (credentials === undefined || (closeReason._tag === "Refusal" && closeReason.code !== "Certificate")) {
    return closeReason
  }
  const problem = credentials.judge(credentials.current)
  return problem === undefined ? closeReason : refuse("Certificate", `${closeReason.message}: ${problem}`)
}

/**
 * Creates the `open` function of one node or client. `connectTimeout` limits the TCP connection, but not the TLS
 * handshake, which may wait in the queue of a crowded node.
 */
export const opener = (
  credentials: Credentials | undefined,
  isClient: boolean,
  connectTimeout = 0
): NodeContext["open"] => {
  const records = new RecordOrder()
  return (member, start) => {
    const location = locate(member.address)
    const problem = isClient && member.id === anyNode ? faultOfMember(member.address) : faultOf(member)
    if (location === undefined || problem !== undefined) {
      return Effect.fail(new Lost({ detail: problem ?? "it has no address" }))
    }
    return Effect.callback((resume) => {
      const [socket, ready] = open(location, credentials, records.lookupFor(member.address))
      const onResponse = records.watch(member.address, socket)
      const fail = (error: Error) => resume(Effect.fail(endingOf(error)))
      socket.once("error", fail)
      const giveUp = () => {
        if (socket.connecting) socket.destroy(new Error(`no connection within ${connectTimeout} ms`))
      }
      // Node runs timers before it polls, so a busy process may have a connection that it has yet to notice.
      socket.setTimeout(connectTimeout, () => setImmediate(giveUp))
      socket.once("connect", () => socket.setTimeout(0))
      socket.once(ready, () => {
        socket.off("error", fail)
        const conversation = start(socket)
        socket.once("data", onResponse)
        resume(Effect.succeed(conversation))
      })
      return Effect.sync(() => void socket.destroy())
    })
  }
}

/** Opens a socket, and returns it with the name of the event that signals readiness. */
const open = (
  location: Address | SocketFile,
  credentials: Credentials | undefined,
  lookup: Net.LookupFunction
): readonly [socket: Net.Socket, ready: string] => {
  if (credentials === undefined) return [Net.connect({ ...location, lookup, noDelay: true }), "connect"]
  const secureContext = credentials.current.context
  const options = {
    ...location,
    lookup,
    secureContext,
    // Set explicitly, because the default depends on the NODE_TLS_REJECT_UNAUTHORIZED environment variable.
    rejectUnauthorized: true,
    // Skip the host name check, because the certificate identifies the node. The handshake (`Introduction`) checks the
    // node ID.
    checkServerIdentity: () => undefined,
    // Send an arbitrary SNI name, so that the peer uses its most recently loaded TLS context, which also trusts
    // intermediate CAs.
    servername: "effect-raft"
  }
  return [Tls.connect(options), "secureConnect"]
}
