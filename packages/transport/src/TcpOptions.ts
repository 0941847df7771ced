/**
 * The options of `TcpTransport`, each with a default.
 *
 * @since 0.1.0
 */
import * as Effect from "effect/Effect"
import * as Record from "effect/Record"
import * as Redacted from "effect/Redacted"
import * as Runtime from "effect/Runtime"
import * as Schema from "effect/Schema"
import * as Struct from "effect/Struct"
import { Buffer } from "node:buffer"
import { protocols } from "./Handshake.ts"
import type * as Credentials from "./internal/tls/credentials.ts"

/**
 * All times are milliseconds. `defaults` has the value of each option that is not given.
 *
 * @category models
 * @since 0.1.0
 */
export interface TcpOptions {
  /**
   * The address of this node: `host:port`, `[::1]:7000` for IPv6, or `unix:/path/to/socket`. `0.0.0.0` and `[::]` stand
   * for all network interfaces. By default only processes of the same machine reach the node.
   */
  readonly listen: string
  /** Encrypts all connections, and proves the names of the nodes: see `Credentials`. All nodes need it, or none. */
  readonly tls: Credentials.Options | undefined
  /**
   * A text that only the nodes of the cluster know, of 16 bytes or more: better a random one. Nodes refuse peers that
   * do not know it. It encrypts nothing, and does not protect from somebody who can change data on the network.
   */
  readonly secret: Redacted.Redacted<string> | undefined
  /** Another secret that this node accepts, and does not prove itself: for the time in which the secret changes. */
  readonly otherSecret: Redacted.Redacted<string> | undefined
  /**
   * A secret for clients outside of the cluster (`Replicated.client`), of 16 bytes or more. With it a program can send
   * commands and queries. It can also change the members and copy the whole state, unless all nodes have
   * `allowsRemoteChanges: false`. It cannot speak as a node. Without it, clients prove `secret`.
   */
  readonly clientSecret?: Redacted.Redacted<string> | undefined
  /**
   * Whether the node also accepts peers without a secret: for the time in which the nodes get a secret, or give it up.
   * Until it is off on all nodes, the secret does not protect the cluster.
   */
  readonly isSecretOptional: boolean
  /**
   * The newest protocol that this node speaks. Set it while a cluster is upgraded, if the old version has to be able to
   * come back. A number below the oldest protocol of this version stands for that one.
   */
  readonly maxProtocol: number
  /**
   * The largest message, in bytes. The node sends no larger one, and closes a connection on which one arrives. Set the
   * same on all nodes. Commands have to fit into one message: the node refuses larger ones, whatever `maxCommandBytes`
   * says.
   */
  readonly maxFrameBytes: number
  /**
   * How many bytes may wait for one peer, beyond a single message. Heartbeats, votes and answers may use 64 KiB more.
   * Notes have the same limit for themselves.
   */
  readonly maxQueueBytes: number
  /** How many messages may wait for one peer. A quarter of them is kept for heartbeats, votes and answers. */
  readonly maxQueueMessages: number
  /** How many connections other nodes may have open to this node. */
  readonly maxConnections: number
  /**
   * How many clients outside of the cluster may be connected to this node. Eight operators find a place beyond that,
   * unless it is 0.
   */
  readonly maxClients?: number
  /** How long it may take to connect, and then to introduce oneself. */
  readonly handshakeTimeout: number
  /**
   * How long a peer may be silent before the node closes the connection. The node sends a ping well before. Messages to
   * a dead peer are lost until then, so it should not be many election timeouts.
   */
  readonly idleTimeout: number
  /** The first pause before the node dials a peer again. Each further pause is twice as long, up to `backoffMax`. */
  readonly backoffMin: number
  /** The longest pause before the node dials a peer again. The actual pauses are 80 to 120 percent of that. */
  readonly backoffMax: number
}

const day = 86_400_000

/** The options that are whole numbers: the default, the least and the greatest value. */
const numbers = {
  // 2 was the oldest protocol of an earlier version.
  maxProtocol: [protocols.newest, 2, protocols.newest],
  maxFrameBytes: [16 * 1024 * 1024, 1, 1024 * 1024 * 1024],
  maxQueueBytes: [32 * 1024 * 1024, 1, Number.MAX_SAFE_INTEGER],
  maxQueueMessages: [8192, 1, Number.MAX_SAFE_INTEGER],
  maxConnections: [256, 1, 65_535],
  maxClients: [1024, 0, 65_535],
  handshakeTimeout: [2000, 1, day],
  idleTimeout: [2000, 1, day],
  backoffMin: [50, 1, day],
  backoffMax: [1000, 1, day]
} satisfies {
  readonly [Field in keyof TcpOptions as Required<TcpOptions>[Field] extends number ? Field : never]: readonly [
    initial: number,
    least: number,
    most: number
  ]
}

/**
 * The names of the options that are whole numbers.
 *
 * @category models
 * @since 0.1.0
 */
export const limits: ReadonlyArray<keyof typeof numbers> = Struct.keys(numbers)

/**
 * @category models
 * @since 0.1.0
 */
export const defaults: TcpOptions & Required<Pick<TcpOptions, "maxClients">> = {
  listen: "127.0.0.1:7101",
  tls: undefined,
  secret: undefined,
  otherSecret: undefined,
  isSecretOptional: false,
  ...Record.map(numbers, ([initial]) => initial)
}

const minSecretBytes = 16

/**
 * An option is invalid. `value` is the value, or the size of a secret.
 *
 * @category errors
 * @since 0.1.0
 */
export class TcpOptionsError extends Schema.TaggedError<TcpOptionsError>()("TcpOptionsError", {
  field: Schema.Literals([...limits, "secret", "otherSecret", "clientSecret", "isSecretOptional", "tls"]),
  value: Schema.Union([Schema.Number, Schema.String]),
  expected: Schema.String,
  /** The whole name of the setting, if the program's configuration has the option. */
  setting: Schema.optionalKey(Schema.String)
}) {
  /** The next start would fail in the same way: see `Raft.teardown`. */
  override get [Runtime.errorExitCode]() {
    return 78
  }

  override get message() {
    const name = this.setting ?? this.field
    return this.field === "tls"
      ? `${name} is invalid: ${this.value}`
      : `${name} is ${this.value}, but must be ${this.expected}`
  }
}

/**
 * Adds the defaults and checks every option. The files of `tls` are read later.
 *
 * @category constructors
 * @since 0.1.0
 */
export const make = (given: Partial<TcpOptions>): Effect.Effect<TcpOptions, TcpOptionsError> => {
  const options = { ...defaults, ...given }
  const fault = faultOfNumbers(options) ?? faultOfSecrets(options)
  return fault === undefined ? Effect.succeed(options) : Effect.fail(fault)
}

const faultOfNumbers = (options: TcpOptions): TcpOptionsError | undefined => {
  for (const field of limits) {
    const [initial, least, most] = numbers[field]
    const value = options[field] ?? initial
    if (Number.isSafeInteger(value) && value >= least && value <= most) continue
    return new TcpOptionsError({ field, value, expected: `a whole number from ${least} to ${most}` })
  }
  const { backoffMax, backoffMin } = options
  if (backoffMax >= backoffMin) return undefined
  return new TcpOptionsError({
    field: "backoffMax",
    value: backoffMax,
    expected: `at least backoffMin (${backoffMin})`
  })
}

const faultOfSecrets = (options: TcpOptions): TcpOptionsError | undefined => {
  for (const field of ["secret", "otherSecret", "clientSecret"] as const) {
    const secret = options[field]
    const size = secret === undefined ? minSecretBytes : Buffer.byteLength(Redacted.value(secret))
    if (size >= minSecretBytes) continue
    return new TcpOptionsError({ field, value: `${size} bytes long`, expected: `${minSecretBytes} or more` })
  }
  if (options.secret !== undefined) return undefined
  const expected = "given with a secret"
  if (options.otherSecret !== undefined) return new TcpOptionsError({ field: "otherSecret", value: "given", expected })
  return options.isSecretOptional
    ? new TcpOptionsError({ field: "isSecretOptional", value: "true", expected })
    : undefined
}

/**
 * Whether a process needs a secret or a certificate to act as a node.
 *
 * @category guards
 * @since 0.1.0
 */
export const isGuarded = ({ isSecretOptional, secret, tls }: TcpOptions): boolean =>
  (secret !== undefined && !isSecretOptional) || (tls !== undefined && tls.isMutual !== false)
