/**
 * Keeps a node connected to one member.
 *
 * The node never gives up: a member may be down for a week, and the DNS may learn its name only tomorrow. The waits
 * between attempts grow up to a limit. They have a random part, so that the nodes of a cluster that restarts do not all
 * dial at once.
 *
 * A client that asks for a node dials it once, and is told why it gets no connection.
 *
 * @since 0.1.0
 */
import type { LogPosition, Membership } from "effect-raft/engine"
import { Unreachable } from "effect-raft/RaftError"
import type { Contact } from "effect-raft/Transport"
import * as Effect from "effect/Effect"
import * as Schedule from "effect/Schedule"
import * as Net from "node:net"
import * as Tls from "node:tls"
import { type Address, faultOfMember, locate, type SocketFile } from "../../Address.ts"
import { anyNode, faultOfName, type Refusal, refuse } from "../../Handshake.ts"
import type { TcpOptions } from "../../TcpOptions.ts"
import type { Credentials } from "../tls/credentials.ts"
import type { Connections } from "./connectionPool.ts"
import { Conversation, type Ending, endingOf, Lost, type NodeContext } from "./conversation.ts"
import type { TransportLog } from "./transportLog.ts"

/**
 * Why other nodes could not connect to such a member, in a sentence; undefined if they may.
 *
 * @category guards
 * @since 0.1.0
 */
export const faultOf = ({ address, id }: Membership.Member): string | undefined =>
  faultOfName("a node", id) ?? faultOfMember(address)

/**
 * Dials the member whenever there is no connection to it, until it is interrupted. Then it closes the connection that
 * it made. If the member has other addresses too, they take turns.
 *
 * @category combinators
 * @since 0.1.0
 */
export const dial = (
  context: NodeContext,
  connections: Pick<Connections, "get">,
  log: TransportLog,
  member: Membership.Member,
  otherAddresses: ReadonlyArray<string> = []
): Effect.Effect<void> => {
  const addresses = [member.address, ...otherAddresses]
  let turn = 0
  const next = Effect.suspend(() => {
    const address = addresses[turn++ % addresses.length] ?? member.address
    return talk(context, log, { ...member, address })
  })
  const attempt = Effect.andThen(absence(connections, member.id), next).pipe(
    Effect.tapError((ending) => Effect.sync(() => log.failed(member, ending)))
  )
  // After a connection the waits are short again, but there always is one.
  const pause = Schedule.jittered(Schedule.spaced(context.options.backoffMin))
  return attempt.pipe(Effect.retry(backoff(context.options)), Effect.repeat(pause), Effect.ignore)
}

/** What the refusals of a transport mean to a client that wants to ask a node. */
const reasons = {
  Other: "Refused",
  Protocol: "Version",
  Cluster: "Cluster",
  Self: "Name",
  Name: "Name",
  Duplicate: "Refused",
  Full: "Full",
  Secret: "Secret",
  Certificate: "Certificate",
  Origin: "Refused"
} as const satisfies Record<Refusal["code"], Unreachable["reason"]>

const unreachable = ({ address, id }: Contact, ending: Ending): Unreachable => {
  const reason = ending._tag === "Refusal" ? reasons[ending.code] : ending._tag === "Lost" ? "Absent" : "Refused"
  const detail = ending._tag === "WireError" ? `no node answers at ${address}: ${ending.detail}` : ending.detail
  return new Unreachable({ node: id ?? address, reason, detail })
}

/**
 * A node that refuses the certificate of this one just closes the connection, or sends a code of TLS. So this says what
 * is wrong with the certificate.
 */
const withOwnFault = ({ credentials }: NodeContext, ending: Ending): Ending => {
  if (credentials === undefined || (ending._tag === "Refusal" && ending.code !== "Certificate")) return ending
  const fault = credentials.judge(credentials.current)
  return fault === undefined ? ending : refuse("Certificate", `${ending.message}: ${fault}`)
}

/**
 * Connects a client to a node once, and succeeds with the id of the node. `run` runs what watches the connection, until
 * it is closed.
 *
 * @category combinators
 * @since 0.1.0
 */
export const dialOnce = (
  context: NodeContext,
  run: (effect: Effect.Effect<void>) => unknown,
  contact: Contact
): Effect.Effect<LogPosition.NodeId, Unreachable> =>
  Effect.uninterruptibleMask((restore) =>
    restore(connect(context, { id: contact.id ?? anyNode, address: contact.address })).pipe(
      // From here on the connection is watched, so it is closed even if the caller is interrupted.
      Effect.tap((conversation) => Effect.sync(() => void run(Effect.asVoid(conversation.attend)))),
      Effect.flatMap((conversation) =>
        restore(Effect.raceFirst(
          Effect.map(conversation.opened, () => conversation.peer?.node ?? contact.address),
          Effect.flatMap(conversation.closed, (ending) => Effect.fail(withOwnFault(context, ending)))
        ))
      ),
      Effect.mapError((ending) => unreachable(contact, ending))
    )
  )

/**
 * The waits after attempts that failed.
 *
 * @category scheduling
 * @since 0.1.0
 */
export const backoff = ({ backoffMax, backoffMin }: Pick<TcpOptions, "backoffMax" | "backoffMin">) =>
  Schedule.jittered(Schedule.min([Schedule.exponential(backoffMin), Schedule.spaced(backoffMax)]))

/** Waits until there is no connection to the node, whichever of the two has dialled. */
const absence = Effect.fnUntraced(function*(connections: Pick<Connections, "get">, id: LogPosition.NodeId) {
  let conversation = connections.get(id)
  while (conversation !== undefined) {
    yield* conversation.closed
    conversation = connections.get(id)
  }
})

/** One attempt. Fails if the nodes do not connect. Otherwise it succeeds once the connection is closed. */
const talk = (context: NodeContext, log: TransportLog, member: Membership.Member): Effect.Effect<void, Ending> =>
  Effect.uninterruptibleMask((restore) =>
    Effect.flatMap(
      restore(connect(context, member)),
      (conversation) =>
        Effect.flatMap(restore(conversation.attend), (ending) => {
          if (!conversation.wasOpen) return Effect.fail(ending)
          return Effect.sync(() => log.ended(conversation, ending))
        }).pipe(
          Effect.ensuring(Effect.sync(() => conversation.hangUp(new Lost({ detail: "the member has left or moved" }))))
        )
    )
  )

const connect = (context: NodeContext, member: Membership.Member): Effect.Effect<Conversation, Ending> => {
  const { handshakeTimeout } = context.options
  const place = locate(member.address)
  const isNamed = context.card.isClient !== true || member.id !== anyNode
  const fault = isNamed ? faultOf(member) : faultOfMember(member.address)
  if (place === undefined || fault !== undefined) return Effect.fail(new Lost({ detail: fault ?? "it has no address" }))
  return Effect.callback<Conversation, Ending>((resume) => {
    const [socket, ready] = open(place, context.credentials)
    const fail = (error: Error) => resume(Effect.fail(endingOf(error)))
    socket.once("error", fail)
    socket.once(ready, () => {
      socket.off("error", fail)
      resume(Effect.succeed(new Conversation(context, socket, member.id)))
    })
    return Effect.sync(() => void socket.destroy())
  }).pipe(
    Effect.timeoutOrElse({
      duration: handshakeTimeout,
      orElse: () => Effect.fail(new Lost({ detail: `no connection within ${handshakeTimeout} ms` }))
    })
  )
}

/** A socket, and the event that it emits once it can be used. */
const open = (
  place: Address | SocketFile,
  credentials: Credentials | undefined
): readonly [socket: Net.Socket, ready: string] => {
  if (credentials === undefined) return [Net.connect({ ...place, noDelay: true }), "connect"]
  const secureContext = credentials.current.context
  const options = {
    ...place,
    secureContext,
    // The default depends on an environment variable, NODE_TLS_REJECT_UNAUTHORIZED.
    rejectUnauthorized: true,
    // The certificate names the node and not its host. `Introduction` compares it.
    checkServerIdentity: () => undefined,
    // Any name makes the other node use its latest certificates, also those of an intermediate authority.
    servername: "effect-raft"
  }
  return [Tls.connect(options), "secureConnect"]
}
