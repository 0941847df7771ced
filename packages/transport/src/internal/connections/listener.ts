/**
 * Listens for connections on TCP or a Unix socket, with or without TLS.
 *
 * @since 0.1.0
 */
import { AddressInUse, AddressInvalid, TransportError } from "effect-raft/Transport"
import * as Effect from "effect/Effect"
import * as Exit from "effect/Exit"
import * as Schedule from "effect/Schedule"
import type * as Scope from "effect/Scope"
import type { Buffer } from "node:buffer"
import * as Net from "node:net"
import * as Tls from "node:tls"
import { type Address, faultOfPath, locate } from "../../Address.ts"
import { encodeRefusal } from "../../Handshake.ts"
import type { TcpOptions } from "../../TcpOptions.ts"
import type { Credentials, Current } from "../tls/credentials.ts"
import { beginsWithTls, onlyOneUsesTls } from "./closeReason.ts"
import { operatorPlaces } from "./connectionPool.ts"
import * as SocketFile from "./socketFile.ts"

/**
 * What Node says of a socket that failed.
 *
 * @category models
 * @since 0.1.0
 */
export type Trouble = Pick<NodeJS.ErrnoException, "code" | "message">

/**
 * Called when a process connects.
 *
 * @category models
 * @since 0.1.0
 */
export interface Handlers {
  /** The process is connected; with TLS, its handshake has succeeded. */
  readonly onSocket: (socket: Net.Socket) => void
  /** The TLS handshake has failed. */
  readonly onFailure: (remote: string | undefined, error: Trouble) => void
}

/**
 * Makes a server that does not listen yet. When its scope closes, the server closes all connections and frees its
 * address.
 *
 * @category constructors
 * @since 0.1.0
 */
export const makeServer = (
  { handshakeTimeout, maxClients = 0, maxConnections }: TcpOptions,
  credentials: Credentials | undefined
): Effect.Effect<Net.Server, never, Scope.Scope> => {
  const acquire = Effect.sync(() => {
    const server = Net.createServer({ noDelay: true })
    if (credentials === undefined) server.on("connection", (socket) => server.emit(arrived, socket))
    else demandTls(server, credentials, handshakeTimeout)
    server.maxConnections = maxConnections + maxClients + operatorPlaces
    // Later errors, such as too many open files, pass. Without a listener they would end the process.
    server.on("error", () => {})
    const accepted = new Set<Net.Socket>()
    server.on("connection", (socket) => {
      accepted.add(socket)
      socket.once("close", () => accepted.delete(socket))
    })
    return { server, accepted }
  })
  const release = ({ accepted, server }: { readonly server: Net.Server; readonly accepted: Set<Net.Socket> }) =>
    Effect.callback<void>((resume) => {
      server.close(() => resume(Effect.void))
      for (const socket of accepted) socket.destroy()
    })
  return Effect.map(Effect.acquireRelease(acquire, release), ({ server }) => server)
}

/** What a server emits beside Node's own events. */
const arrived = "arrived"
const withoutTls = "withoutTls"
const untrusted = "untrusted"

/**
 * Lets the server look at the first bytes of a connection, and then give it to one that makes TLS handshakes and does
 * not listen itself. There is a new one of these for new certificates.
 */
const demandTls = (server: Net.Server, credentials: Credentials, handshakeTimeout: number): void => {
  const handshakesWith = (material: Current["material"]): Tls.Server => {
    const handshakes = Tls.createServer({
      ...material,
      requestCert: credentials.isMutual,
      rejectUnauthorized: credentials.isMutual,
      // Only such a context can accept certificates of an intermediate authority. Peers of this version ask for it.
      SNICallback: (_, done) => done(null, credentials.current.context),
      minVersion: "TLSv1.3",
      handshakeTimeout
    })
    handshakes.on("secureConnection", (socket) => server.emit(arrived, socket))
    handshakes.on("tlsClientError", (error, socket) => server.emit(untrusted, error, socket))
    return handshakes
  }
  let { material } = credentials.current
  let handshakes = handshakesWith(material)
  server.on("connection", (socket) => {
    const current = credentials.current.material
    if (current !== material) handshakes = handshakesWith(current)
    material = current
    const begin = () => void handshakes.emit("connection", socket)
    awaitTls(socket, handshakeTimeout, begin, () => server.emit(withoutTls, socket.remoteAddress))
  })
}

/** Waits for the first bytes. A peer that does not begin with TLS is told so, in the form that it can read. */
const awaitTls = (socket: Net.Socket, timeout: number, begin: () => void, onRefused: () => void): void => {
  const hangUp = () => void socket.destroy()
  socket.on("error", hangUp)
  socket.setTimeout(timeout, hangUp)
  socket.once("data", (chunk: Buffer) => {
    socket.pause()
    if (beginsWithTls(chunk)) {
      socket.setTimeout(0)
      socket.unshift(chunk)
      return begin()
    }
    onRefused()
    const [refusal = chunk] = encodeRefusal(onlyOneUsesTls("was dialled"))
    socket.resume()
    socket.end(refusal)
  })
}

/**
 * Sets the handlers of a server.
 *
 * @category combinators
 * @since 0.1.0
 */
export const receive = (server: Net.Server, { onFailure, onSocket }: Handlers): void => {
  server.on(arrived, onSocket)
  server.on(
    withoutTls,
    (remote) => onFailure(remote, { code: "ERR_TLS_MISSING", message: onlyOneUsesTls("was dialled").detail })
  )
  // If the certificate of the peer is not accepted, the error says nothing of it.
  server.on(untrusted, (error: Trouble, socket: Tls.TLSSocket) => {
    const { authorizationError, remoteAddress } = socket
    // Node leaves such a connection open.
    if (error.code === "ERR_TLS_HANDSHAKE_TIMEOUT") socket.destroy()
    // The types say that this is an error. It is the name of one.
    const code: unknown = authorizationError
    onFailure(remoteAddress, typeof code === "string" ? { code, message: code } : error)
  })
}

/** How long a node waits until it can listen, and how often it tries, in milliseconds. */
const patience = { duration: 60_000, interval: 250 }

/**
 * Listens until the scope closes; from then on nothing is accepted. While the name of the address is unknown, or leads
 * to another machine, it tries again for a minute, and calls `onWait` once: in clusters of containers the DNS learns a
 * name only after the node has started.
 *
 * @category constructors
 * @since 0.1.0
 */
export const listen = (
  server: Net.Server,
  address: string,
  onWait: (detail: string) => void = () => {}
): Effect.Effect<void, TransportError, Scope.Scope> => {
  const place = locate(address)
  if (place === undefined) return Effect.fail(invalid(address, "write host:port or unix:/path"))
  const fault = "path" in place ? faultOfPath(place.path) : undefined
  if (fault !== undefined) return Effect.fail(invalid(address, fault))
  const dead = "path" in place ? SocketFile.find(place.path) : Effect.undefined
  let isWaiting = false
  const attempt = Effect.flatMap(dead, (dead) => start(server, place, dead)).pipe(
    Effect.tapError((trouble) =>
      Effect.sync(() => {
        if (!isWaiting && mayPass(place, trouble)) onWait(trouble.message)
        isWaiting = true
      })
    ),
    Effect.retry({
      while: (trouble) => mayPass(place, trouble),
      schedule: Schedule.upTo(Schedule.spaced(patience.interval), { duration: patience.duration })
    }),
    Effect.mapError((trouble) => reasonOf(address, place, trouble))
  )
  return Effect.andThen(Effect.addFinalizer(() => Effect.sync(() => void server.close())), attempt)
}

const start = (
  server: Net.Server,
  place: Address | { readonly path: string },
  dead: SocketFile.Dead | undefined
): Effect.Effect<void, Trouble> =>
  Effect.callback((resume) => {
    const settle = (exit: Exit.Exit<void, Trouble>) => {
      server.off("error", fail)
      server.off("listening", succeed)
      resume(exit)
    }
    const fail = (error: Error) => settle(Exit.fail(error))
    const succeed = () => {
      listening.add(server)
      server.once("close", () => listening.delete(server))
      settle(Exit.void)
    }
    server.once("error", fail)
    server.once("listening", succeed)
    if (dead !== undefined) SocketFile.remove(dead)
    server.listen({ ...place, exclusive: true })
  })

/** The servers of all nodes in this process. Only error messages depend on it. */
const listening = new Set<Net.Server>()

const isEverywhere = (host: string | undefined): boolean => host === "0.0.0.0" || host === "::"

/** Whether a node of this process listens there. A name is not resolved, so its port alone counts. */
const isOwn = (place: Address | { readonly path: string }): boolean =>
  [...listening].some((server) => {
    const taken = server.address()
    if (taken === null || typeof taken === "string") return "path" in place && place.path === taken
    if (!("port" in place) || place.port !== taken.port) return false
    return isEverywhere(place.host) || isEverywhere(taken.address) || Net.isIP(place.host) === 0
      || place.host === taken.address
  })

/** The DNS does not know the name yet, or still knows the address of the machine where the node was before. */
const mayPass = (place: Address | { readonly path: string }, { code = "" }: Trouble): boolean =>
  "host" in place && Net.isIP(place.host) === 0 && ["ENOTFOUND", "EAI_AGAIN", "EADDRNOTAVAIL"].includes(code)

const reasonOf = (
  address: string,
  place: Address | { readonly path: string },
  { code, message }: Trouble
): TransportError => {
  if (code !== "EADDRINUSE") return invalid(address, message)
  return new TransportError({ reason: new AddressInUse({ address, ...(isOwn(place) && { isOwn: true }) }) })
}

const invalid = (address: string, detail: string): TransportError =>
  new TransportError({ reason: new AddressInvalid({ address, detail }) })
