/**
 * The first frames of a connection, until both nodes know each other.
 *
 *     without a secret                       with a secret
 *     dialler                answerer        dialler                answerer
 *       │ hello ──────────► │ accepts          │ hello ──────────► │
 *       │ ◄────────── hello │                  │ ◄────────── hello │
 *       │                   │                  │ proof ──────────► │ accepts
 *       │                   │                  │ ◄────────── proof │
 *
 * The last frame of the answerer says that it has accepted the dialler. A proof is an HMAC of both hellos, with the
 * secret and the role of the sender. So it is valid only for this connection, and the receiver cannot use it as its own
 * proof. The dialler proves the secret first. So a stranger who dials gets nothing to guess the secret from. A node for
 * which the secret is optional still proves it to peers that have one.
 *
 * @since 0.1.0
 */
import type { LogPosition } from "effect-raft/engine"
import type { Past, Self } from "effect-raft/Transport"
import * as Redacted from "effect/Redacted"
import * as Result from "effect/Result"
import { Buffer } from "node:buffer"
import { createHmac, randomBytes, timingSafeEqual, type X509Certificate } from "node:crypto"
import { headerBytes, Kind, seal } from "../../Frame.ts"
import * as Handshake from "../../Handshake.ts"
import { isFor, namesIn } from "../tls/certificateValidation.ts"
import { WireError } from "../wire/wireError.ts"

/**
 * The certificate of the peer, which has proven that it has the key. `missing` if it had to show one and did not;
 * undefined if it need not show one.
 *
 * @category models
 * @since 0.1.0
 */
export type Certificate = X509Certificate | "missing" | undefined

/**
 * What a node tells its peers of itself, and the secrets by which the nodes of a cluster know each other.
 *
 * @category models
 * @since 0.1.0
 */
export interface LocalIdentity extends Self {
  readonly protocols: Handshake.Protocols
  /** Identifies the process of the node. */
  readonly session: number
  /** The node proves the first secret, and accepts each of them. Without secrets it asks for no proof. */
  readonly secrets: ReadonlyArray<Redacted.Redacted<string>>
  /** Clients may prove one of these as well. */
  readonly clientSecrets?: ReadonlyArray<Redacted.Redacted<string>>
  /** Whether the node also accepts peers without a secret. */
  readonly isSecretOptional: boolean
}

/**
 * What a handshake has found out.
 *
 * @category models
 * @since 0.1.0
 */
export interface HandshakeResult {
  readonly hello: Handshake.Hello
  /** The protocol of all later frames. */
  readonly protocol: number
  /** The frame that tells the peer that it is accepted, if there is one. */
  readonly welcome: ReadonlyArray<Uint8Array> | undefined
}

type Role = "dialler" | "answerer"

/**
 * The handshake as one of the two nodes sees it.
 *
 * @category models
 * @since 0.1.0
 */
export class Introduction {
  readonly #identity: LocalIdentity
  readonly #dialled: LogPosition.NodeId | undefined
  readonly #certificate: Certificate
  readonly #say: (frame: ReadonlyArray<Uint8Array>) => void
  /** What this node's hello has told of its past. */
  #told: Past | undefined
  /** The payloads of both hellos, first the dialler's. */
  #hellos: ReadonlyArray<Buffer> = []
  #hello: Handshake.Hello | undefined
  /** The secrets that count for this peer. The node proves the first one. */
  #secrets: ReadonlyArray<Redacted.Redacted<string>>

  /** Says hello at once if this node has dialled. The certificate has to name the peer. */
  constructor(
    card: LocalIdentity,
    dialled: LogPosition.NodeId | undefined,
    certificate: Certificate,
    say: (frame: ReadonlyArray<Uint8Array>) => void
  ) {
    this.#identity = card
    this.#secrets = card.secrets
    this.#dialled = dialled
    this.#certificate = certificate
    this.#say = say
    if (dialled !== undefined) say([this.#greet(dialled, this.#own.hasSecret)])
  }

  /**
   * Handles the next frame. The answer is the result, why the peer is refused, or undefined if more frames must come.
   */
  take(kind: number, payload: Buffer): HandshakeResult | Handshake.Refusal | WireError | undefined {
    if (kind === Kind.hello && this.#hello === undefined) return this.#onHello(payload)
    if (kind === Kind.proof && this.#hello !== undefined) return this.#onProof(payload, this.#hello)
    return new WireError({ reason: "Kind", detail: `a frame of kind ${kind} in the middle of the handshake` })
  }

  /** What the peer must still be told: the past of this node, if it has changed since its hello. */
  get news(): Past | undefined {
    const past = this.#identity.past?.()
    return past?.origin === this.#told?.origin && past?.founders === this.#told?.founders ? undefined : past
  }

  #onHello(payload: Buffer): HandshakeResult | Handshake.Refusal | WireError | undefined {
    const decoded = Handshake.decodeHello(payload)
    if (Result.isFailure(decoded)) return decoded.failure
    const hello = decoded.success
    if (hello.isClient === true) this.#secrets = [...this.#identity.clientSecrets ?? [], ...this.#secrets]
    const refusal = Handshake.judge(this.#own, this.#dialled, hello) ?? misnamed(hello, this.#certificate)
    if (refusal !== undefined) return refusal
    this.#hello = hello
    // The payload is a view of memory that is freed after this turn.
    this.#hellos = [...this.#hellos, Buffer.from(payload)]
    const isProven = this.#own.canProve && hello.canProve
    // The answerer knows already whether the nodes will prove a secret, and tells it.
    const greeting = this.#dialled === undefined ? [this.#greet(hello.node, isProven)] : undefined
    if (!isProven) return this.#know(hello, greeting)
    this.#say(greeting ?? this.#prove("dialler"))
    return undefined
  }

  #onProof(payload: Buffer, hello: Handshake.Hello): HandshakeResult | Handshake.Refusal {
    const role = this.#dialled === undefined ? "dialler" : "answerer"
    // Compares with all of them, so that the time tells nothing.
    const isKnown = (secret: string) => isSame(payload, proof(secret, role, this.#hellos))
    const known = this.#secrets.filter((secret) => asSavedInFiles(secret).filter(isKnown).length > 0)
    if (known.length === 0) return Handshake.refuse("Secret", `${hello.node} does not know the secret`)
    // A client knows one of several secrets, so the node proves the same one.
    if (hello.isClient === true) this.#secrets = known
    return this.#know(hello, this.#dialled === undefined ? this.#prove("answerer") : undefined)
  }

  #know(hello: Handshake.Hello, welcome: HandshakeResult["welcome"]): HandshakeResult {
    const protocol = Handshake.newestCommon(this.#identity.protocols, hello.protocols) ?? hello.protocols.newest
    return { hello, protocol, welcome }
  }

  get #own(): LocalIdentity & Pick<Handshake.Hello, "hasSecret" | "canProve"> {
    const canProve = this.#secrets.length > 0
    return { ...this.#identity, hasSecret: canProve && !this.#identity.isSecretOptional, canProve }
  }

  #greet(expected: LogPosition.NodeId, hasSecret: boolean): Buffer {
    const nonce = randomBytes(Handshake.nonceBytes)
    const { past, ...own } = this.#own
    const told = past?.()
    this.#told = told
    const frame = Handshake.encodeHello({
      ...own,
      hasSecret,
      expected,
      nonce,
      ...(told !== undefined && { past: told })
    })
    this.#hellos = [...this.#hellos, frame.subarray(headerBytes)]
    return frame
  }

  #prove(role: Role): ReadonlyArray<Uint8Array> {
    const [secret] = this.#secrets
    const found = secret === undefined ? Buffer.alloc(0) : proof(Redacted.value(secret), role, this.#hellos)
    return seal(Kind.proof, Buffer.concat([Buffer.alloc(headerBytes), found]))
  }
}

/**
 * Editors and `echo` end a file with a line end, and some editors begin it with a byte-order mark. A node whose secret
 * comes from such a file proves it as it is, and its peers accept it.
 */
const asSavedInFiles = (secret: Redacted.Redacted<string>): ReadonlyArray<string> => {
  const text = Redacted.value(secret).replace(/^\ufeff/, "").replace(/[\r\n]+$/, "")
  const variants = ["", "\ufeff"].flatMap((mark) => ["", "\n", "\r\n"].map((end) => `${mark}${text}${end}`))
  return [...new Set([Redacted.value(secret), ...variants])]
}

/** Proves that the sender of these hellos knows the secret, in its role. */
const proof = (secret: string, role: Role, hellos: ReadonlyArray<Buffer>): Buffer => {
  const hmac = createHmac("sha256", secret).update(`effect-raft ${role}\n`)
  for (const hello of hellos) hmac.update(`${hello.length}\n`).update(hello)
  return hmac.digest()
}

const isSame = (one: Buffer, other: Buffer): boolean => one.length === other.length && timingSafeEqual(one, other)

const misnamed = ({ isClient, node }: Handshake.Hello, certificate: Certificate): Handshake.Refusal | undefined => {
  if (certificate === "missing") return Handshake.refuse("Certificate", `${node} has shown no certificate`)
  // A client draws its name, and any certificate of the authority will do.
  if (isClient === true || certificate === undefined || isFor(certificate, node)) return undefined
  return Handshake.refuse("Certificate", `the certificate of ${node} is for ${namesIn(certificate)}`)
}
