/** A transport over WebSocket, at the path `/raft` of an HTTP server. Every node dials every member. */
import { WebSocket, WebSocketServer } from "@effect/platform-node/NodeWS"
import { Deferred, Effect, FiberMap, FiberSet, Layer, Redacted } from "effect"
import { Unreachable } from "effect-raft/RaftError"
import {
  AddressInUse,
  type Connection,
  type Contact,
  type Peer,
  type Self,
  Transport,
  TransportError
} from "effect-raft/Transport"
import { createHash, timingSafeEqual } from "node:crypto"
import type { IncomingMessage, Server } from "node:http"
import type { Duplex } from "node:stream"
import { type Handlers, type Hello, Link, maxFrameBytes } from "./Link.ts"

export interface Options {
  readonly secret: Redacted.Redacted
  /** The application's server, created with `shouldUpgrade`. A remote client has none. */
  readonly server?: Server
}

const path = "/raft"
const maxPeers = 1024
const digest = (text: string) => createHash("sha256").update(text).digest()
const bearer = (secret: Redacted.Redacted) => `Bearer ${encodeURIComponent(Redacted.value(secret))}`

/**
 * The `shouldUpgradeCallback` for `createServer`. Without it, the transport would also receive ordinary requests that
 * merely offer HTTP/2, as those of `curl --http2` do.
 */
export const shouldUpgrade = ({ headers, url }: IncomingMessage): boolean =>
  url?.split("?")[0] === path && headers.upgrade?.toLowerCase() === "websocket"

const listen = Effect.fnUntraced(function*(server: Server, secret: Redacted.Redacted, accept: (ws: WebSocket) => void) {
  if (server.listenerCount("upgrade") > 0) {
    return yield* new TransportError({ reason: new AddressInUse({ address: path, isOwn: true }) })
  }
  // Digests have equal lengths, so the comparison takes constant time.
  const verifyClient = ({ req }: { req: IncomingMessage }) =>
    timingSafeEqual(digest(req.headers.authorization ?? ""), digest(bearer(secret)))
  const sockets = new WebSocketServer({ noServer: true, path, maxPayload: maxFrameBytes, verifyClient })
  const onUpgrade = (request: IncomingMessage, socket: Duplex, head: Buffer) =>
    sockets.clients.size < maxPeers ? sockets.handleUpgrade(request, socket, head, accept) : socket.destroy()
  return yield* Effect.acquireRelease(
    Effect.sync(() => server.on("upgrade", onUpgrade)),
    () => Effect.sync(() => server.off("upgrade", onUpgrade))
  )
})

const open = ({ address }: Contact, secret: Redacted.Redacted) =>
  Effect.try({
    try: () =>
      new WebSocket(`ws://${address}${path}`, {
        headers: { authorization: bearer(secret) },
        maxPayload: maxFrameBytes
      }),
    catch: (error) => new Unreachable({ node: address, reason: "Refused", detail: String(error) })
  })

/** Returns `setMembers`, which keeps one reconnecting fiber per address. */
const dialMembers = Effect.fnUntraced(
  function*(self: Self, connect: (to: Contact) => Effect.Effect<never, Unreachable>) {
    const fibers = yield* FiberMap.make<string>()
    const stayConnected = Effect.fnUntraced(function*(member: Contact) {
      let logged = ""
      while (true) {
        const { detail } = yield* Effect.flip(connect(member))
        if (detail !== logged) yield* Effect.logWarning(`no connection to ${member.id}: ${detail}`)
        logged = detail
        yield* Effect.sleep("200 millis")
      }
    })
    return Effect.fnUntraced(function*(members: ReadonlyArray<Contact>, fallbacks: ReadonlyArray<Contact> = []) {
      const others = [...members, ...fallbacks].filter(({ id }) => id !== self.node)
      const wanted = new Map(others.map((member) => [`${member.id}=${member.address}`, member]))
      for (const [key] of fibers) if (!wanted.has(key)) yield* FiberMap.remove(fibers, key)
      for (const [key, member] of wanted) {
        yield* FiberMap.run(fibers, key, stayConnected(member), { onlyIfMissing: true })
      }
    })
  }
)

const join = Effect.fnUntraced(function*({ secret, server }: Options, self: Self, onMessage: Handlers["onMessage"]) {
  const links = new Set<Link>()
  const peers = new Map<string, Peer>()
  const fork = yield* FiberSet.makeRuntime()
  let onNote: Handlers["onNote"] = () => {}
  const linkTo = (id: string) => [...links].findLast((link) => link.peerId === id)

  const serve = Effect.fnUntraced(function*(ws: WebSocket, dialled?: Contact, onOpen?: (id: string) => void) {
    const link = new Link(ws, self, dialled)
    links.add(link)
    yield* Effect.addFinalizer(() => Effect.sync(() => links.delete(link) && link.close("Absent", "it was closed")))
    const onHello = ({ isClient, peer }: Hello) => {
      if (!isClient) peers.set(peer.id, peer)
      for (const id of peers.keys()) if (peers.size > maxPeers && linkTo(id) === undefined) peers.delete(id)
      onOpen?.(peer.id)
    }
    const error = yield* link.run({ onHello, onMessage, onNote: (...note) => onNote(...note) })
    if (dialled?.id !== undefined && linkTo(dialled.id) === undefined) self.onPeerDown?.(dialled.id)
    return yield* error
  }, Effect.scoped)
  const connect = (contact: Contact, onOpen?: (id: string) => void) =>
    Effect.flatMap(open(contact, secret), (ws) => serve(ws, contact, onOpen))

  if (server !== undefined && self.isClient !== true) {
    yield* listen(server, secret, (ws) => fork(Effect.ignore(serve(ws))))
  }
  return {
    maxEntryBytes: maxFrameBytes / 2,
    send: (to, envelope) => linkTo(to)?.sendMessage(envelope) ?? false,
    setMembers: yield* dialMembers(self, connect),
    peers: Effect.sync(() => [...peers.values()]),
    introduce: () => links.forEach((link) => link.introduce()),
    notes: {
      send: (to, note) => linkTo(to)?.send("note", note) ?? false,
      listen: (receive) => void (onNote = receive)
    },
    dial: Effect.fnUntraced(function*(contact) {
      const opened = yield* Deferred.make<string, Unreachable>()
      fork(Deferred.into(connect(contact, (id) => Deferred.doneUnsafe(opened, Effect.succeed(id))), opened))
      return yield* Deferred.await(opened)
    })
  } satisfies Connection
})

export const make = (options: Options) => Transport.of({ join: (self, receive) => join(options, self, receive) })

export const layer = (options: Options) => Layer.succeed(Transport, make(options))
