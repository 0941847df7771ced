/**
 * The hello, with which each node of a connection introduces itself before it sends any message.
 *
 * The node that dialled says hello first. The other node checks it, and then says its own. A hello names the cluster,
 * the node, and the node that the sender wants to reach. So a wrong address, a copied configuration, or a port that now
 * belongs to another cluster is noticed here, and not in the log. A node that refuses another one tells it why before
 * it hangs up. `Introduction` asks for proof of the names.
 *
 * Nodes of any two versions must be able to read hellos and refusals, so what these begin with never changes. Later
 * versions add fields at the end, and earlier versions ignore them. The format of all later frames is the protocol:
 * each node tells which protocols it speaks, and both speak the newest one that they have in common.
 *
 * A node accepts peers that are not among its members. A follower that missed a change of membership must hear its new
 * leader (§4.2), and a node that is about to join knows no members at all.
 *
 * @since 0.1.0
 */
import type { LogPosition } from "effect-raft/engine"
import type { Past, Self } from "effect-raft/Transport"
import type * as Result from "effect/Result"
import type { Buffer } from "node:buffer"
import { headerBytes, Kind, seal } from "./Frame.ts"
import { type ByteReader, decodeWith } from "./internal/wire/byteReader.ts"
import { ByteWriter, maxNameBytes, nameSize, textSize } from "./internal/wire/byteWriter.ts"
import { type Refusal, refuse } from "./internal/wire/rejection.ts"
import { content, type WireError } from "./internal/wire/wireError.ts"

export { decodeRefusal, encodeRefusal, Refusal, refusalCodes, refuse } from "./internal/wire/rejection.ts"

/**
 * A range of protocols: the formats of all frames after the handshake.
 *
 * @category models
 * @since 0.1.0
 */
export interface Protocols {
  readonly oldest: number
  readonly newest: number
}

/**
 * The protocols of this version. `newest` goes up with every change to the frames after the handshake.
 *
 * - 3: messages, of which large ones come in parts, with others between them
 * - 4: also notes, and nodes tell when their `past` has changed
 *
 * @category limits
 * @since 0.1.0
 */
export const protocols: Protocols = { oldest: 3, newest: 4 }

/**
 * The largest payload of a frame in the handshake.
 *
 * @category limits
 * @since 0.1.0
 */
export const maxHandshakeBytes = 32 * 1024

/**
 * The size of the random bytes that each node draws for one connection, so that no proof is valid for another
 * connection.
 *
 * @category limits
 * @since 0.1.0
 */
export const nonceBytes = 16

const magic = 0x72_61_66_74 // "raft"

const maxAttributeBytes = 4096

/**
 * Stands for the name of a node when a client does not know it. No node has this name.
 *
 * @category constants
 * @since 0.1.0
 */
export const anyNode = ""

/**
 * @category models
 * @since 0.1.0
 */
export interface Hello extends Omit<Self, "past" | "judge"> {
  readonly protocols: Protocols
  /** Identifies the process of the node. Two connections of one session come from the same process. */
  readonly session: number
  /** The node that the sender wants to reach. A client that knows only the address says `anyNode`. */
  readonly expected: LogPosition.NodeId
  /** Random bytes, drawn for this connection. */
  readonly nonce: Uint8Array
  /** Whether the sender refuses peers that do not prove its secret. */
  readonly hasSecret: boolean
  /** Whether the sender can prove a secret, if the peer asks for it. */
  readonly canProve: boolean
  /** What the sender tells of its cluster. Versions before protocol 4 do not tell it. */
  readonly past?: Past
}

/**
 * Why a node cannot introduce itself with these facts, or undefined if it can.
 *
 * @category guards
 * @since 0.1.0
 */
export const fault = (
  self: Pick<Self, "attributes" | "cluster" | "incarnation" | "node">
): string | undefined => {
  const named = faultOfName("a node", self.node) ?? faultOfName("a cluster", self.cluster)
  if (named !== undefined) return named
  if (!Number.isSafeInteger(self.incarnation) || self.incarnation < 0) {
    return `an incarnation is a whole number, not ${self.incarnation}`
  }
  const size = attributesSize(self)
  return size > maxAttributeBytes ? `attributes of ${size} bytes, and at most ${maxAttributeBytes} are told` : undefined
}

/**
 * Why `what` cannot have this name, or undefined if it can.
 *
 * @category guards
 * @since 0.1.0
 */
export const faultOfName = (what: string, name: string): string | undefined => {
  const size = nameSize(name) - 1
  if (size === 0 || size > maxNameBytes) return `the name of ${what} has 1 to ${maxNameBytes} bytes, not ${size}`
  return name.isWellFormed() ? undefined : `the name of ${what} is not Unicode`
}

const attributesSize = ({ attributes }: Pick<Self, "attributes">): number =>
  Object.entries(attributes).reduce((sum, [key, value]) => sum + textSize(key) + textSize(value), 0)

/**
 * @category encoding
 * @since 0.1.0
 */
export const encodeHello = (hello: Hello): Buffer => {
  const names = nameSize(hello.cluster) + nameSize(hello.node) + nameSize(hello.expected)
  const tail = tellsPast(hello) ? 1 + 8 + 8 + 1 : 1
  const size = 4 + 4 + names + 8 + 8 + nonceBytes + 1 + 2 + attributesSize(hello) + tail
  const writer = new ByteWriter(headerBytes + size, headerBytes)
  writer.u32(magic)
  writer.u16(hello.protocols.oldest)
  writer.u16(hello.protocols.newest)
  writer.name(hello.cluster)
  writer.name(hello.node)
  writer.name(hello.expected)
  writer.u53(hello.incarnation)
  writer.u53(hello.session)
  writer.raw(hello.nonce)
  writer.bool(hello.hasSecret)
  const attributes = Object.entries(hello.attributes)
  writer.u16(attributes.length)
  for (const [key, value] of attributes) {
    writer.text(key)
    writer.text(value)
  }
  writer.bool(hello.canProve)
  if (tellsPast(hello)) {
    writePast(writer, hello.past ?? { origin: 0, founders: 0 })
    writer.bool(hello.isClient === true)
  }
  seal(Kind.hello, writer.buffer)
  return writer.buffer
}

const tellsPast = ({ isClient, past }: Hello): boolean => past !== undefined || isClient === true

const writePast = (writer: ByteWriter, { founders, origin }: Past): void => {
  writer.u53(origin)
  writer.u53(founders)
}

const readPast = (reader: ByteReader): Past => ({ origin: reader.u53(), founders: reader.u53() })

/**
 * A frame that tells a connected peer what has changed.
 *
 * @category encoding
 * @since 0.1.0
 */
export const encodePast = (past: Past): ReadonlyArray<Uint8Array> => {
  const writer = new ByteWriter(headerBytes + 16, headerBytes)
  writePast(writer, past)
  return seal(Kind.introduce, writer.buffer)
}

/**
 * What the payload of such a frame tells.
 *
 * @category decoding
 * @since 0.1.0
 */
export const decodePast = (payload: Buffer): Result.Result<Past, WireError> => decodeWith(payload, readPast)

/**
 * The hello in a payload of any version.
 *
 * @category decoding
 * @since 0.1.0
 */
export const decodeHello = (payload: Buffer): Result.Result<Hello, WireError> =>
  decodeWith(payload, (reader) => {
    if (reader.u32() !== magic) throw content("this is no hello")
    const spoken = { oldest: reader.u16(), newest: reader.u16() }
    if (spoken.oldest > spoken.newest) throw content(`protocols from ${spoken.oldest} to ${spoken.newest}`)
    const names = { cluster: reader.name(), node: reader.name(), expected: reader.name() }
    if (names.cluster === "" || names.node === "") throw content("a hello without a name")
    const numbers = { incarnation: reader.u53(), session: reader.u53() }
    const proof = { nonce: reader.raw(nonceBytes), hasSecret: reader.bool() }
    const attributes = readAttributes(reader)
    const canProve = reader.remaining > 0 ? reader.bool() : proof.hasSecret
    const added = reader.remaining > 0 ? { past: readPast(reader), ...(reader.bool() && { isClient: true }) } : {}
    reader.rest() // What later versions add.
    return { protocols: spoken, ...names, ...numbers, ...proof, attributes, canProve, ...added }
  })

const readAttributes = (reader: ByteReader): Record<string, string> => {
  const count = reader.u16()
  const before = reader.remaining
  const attributes: Array<readonly [string, string]> = []
  for (let place = 0; place < count; place++) {
    attributes.push([reader.text(maxAttributeBytes), reader.text(maxAttributeBytes)])
    const size = before - reader.remaining
    if (size > maxAttributeBytes) throw content(`attributes of ${size} bytes`)
  }
  return Object.fromEntries(attributes)
}

/**
 * The newest protocol that two nodes have in common, or undefined.
 *
 * @category getters
 * @since 0.1.0
 */
export const newestCommon = (one: Protocols, other: Protocols): number | undefined => {
  const newest = Math.min(one.newest, other.newest)
  return newest >= Math.max(one.oldest, other.oldest) ? newest : undefined
}

/** @deprecated Use `newestCommon`. */
export const settle = newestCommon

/**
 * Why the node `own` refuses the sender of `hello`, or undefined if it accepts it. `dialled` is the node that `own` has
 * dialled, or undefined if the peer has dialled.
 *
 * @category guards
 * @since 0.1.0
 */
export const judge = (
  own: Pick<Hello, "cluster" | "node" | "protocols" | "hasSecret" | "canProve">,
  dialled: LogPosition.NodeId | undefined,
  hello: Hello
): Refusal | undefined => {
  if (newestCommon(own.protocols, hello.protocols) === undefined) {
    return refuse(
      "Protocol",
      `${own.node} speaks ${rangeOf(own.protocols)}, ${hello.node} speaks ${rangeOf(hello.protocols)}`
    )
  }
  if (hello.cluster !== own.cluster) {
    return refuse("Cluster", `${hello.node} is in cluster ${hello.cluster}, ${own.node} in ${own.cluster}`)
  }
  if (hello.node === own.node) return refuse("Self", `both nodes have the name ${own.node}`)
  if (dialled !== undefined && dialled !== anyNode && hello.node !== dialled) {
    return refuse("Name", `${dialled} was dialled, and ${hello.node} answered`)
  }
  const fitsAnyNode = hello.isClient === true && hello.expected === anyNode
  if (hello.expected !== own.node && !fitsAnyNode) {
    return refuse("Name", `${hello.node} dialled ${hello.expected}, and ${own.node} answered`)
  }
  return unprovenTo(own, hello) ?? unprovenTo(hello, own)
}

type Asking = Pick<Hello, "node" | "hasSecret" | "canProve">

const unprovenTo = (asking: Asking, other: Asking): Refusal | undefined =>
  asking.hasSecret && !other.canProve
    ? refuse("Secret", `${asking.node} asks for a secret, and ${other.node} has none`)
    : undefined

const rangeOf = ({ newest, oldest }: Protocols): string =>
  oldest === newest ? `protocol ${oldest}` : `protocols ${oldest} to ${newest}`
