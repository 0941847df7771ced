/**
 * A simulated transport with the real wire format. Messages are encoded, framed, split at arbitrary bytes, reassembled
 * and decoded, over a network that can drop, duplicate, delay and block them.
 *
 * As with TCP, a link is one byte stream: the remainder of a frame arrives with the next frame or after a short delay.
 * A flipped bit resets the link and discards its buffered data.
 */
import { Effect, FiberSet, Layer, Result } from "effect"
import type * as MemoryNetwork from "effect-raft/MemoryNetwork"
import { type Connection, type Envelope, Transport } from "effect-raft/Transport"
import { FrameDecoder } from "../../packages/transport/src/Frame.ts"
import * as MessageCodec from "../../packages/transport/src/internal/wire/messageCodec.ts"
import type { WireError } from "../../packages/transport/src/internal/wire/wireError.ts"
import type { SeededRandom } from "./SeededRandom.ts"

export interface Codec {
  readonly encode: (envelope: Envelope) => ReadonlyArray<Uint8Array>
  readonly decode: (kind: number, payload: Buffer) => Result.Result<Envelope, WireError>
}

export const codec: Codec = { encode: MessageCodec.encode, decode: MessageCodec.decode }

/** Byte-level faults. They apply to all links, and can change at any time. */
export interface Noise {
  /** The probability of a bit flip in a message. */
  garbled: number
  /** The probability that the end of a message is delayed. */
  held: number
}

export interface Options {
  readonly id: string
  readonly network: MemoryNetwork.MemoryNetwork["Service"]
  readonly random: SeededRandom
  readonly noise: Noise
  readonly codec: Codec
  /** Called before each message is sent. */
  readonly onSend: (to: string, envelope: Envelope) => void
  /** Called on a safety violation. */
  readonly onViolation: (message: string) => void
  /** Called when a link is reset because of invalid data. */
  readonly onReset: () => void
}

const nothing = Buffer.alloc(0)
const maxFrameBytes = 64 * 1024 * 1024

class Link {
  readonly #options: Options
  readonly #deliver: (envelope: Envelope) => boolean
  #decoder = new FrameDecoder(maxFrameBytes)
  #held = nothing

  constructor(options: Options, deliver: (envelope: Envelope) => boolean) {
    this.#options = options
    this.#deliver = deliver
  }

  get isWaiting(): boolean {
    return this.#held.length > 0
  }

  send(envelope: Envelope): boolean {
    const { codec, random, noise } = this.#options
    const frame = Buffer.concat(codec.encode(envelope))
    const isGarbled = random.happens(noise.garbled)
    if (isGarbled) {
      const at = random.between(0, frame.length - 1)
      frame[at] = (frame[at] ?? 0) ^ (1 << random.between(0, 7))
    }
    const all = Buffer.concat([this.#held, frame])
    const stays = random.happens(noise.held) ? random.between(1, frame.length - 1) : 0
    this.#held = all.subarray(all.length - stays)
    return this.#push(all.subarray(0, all.length - stays))
  }

  /** Delivers the bytes that were held back. */
  flush(): void {
    const rest = this.#held
    this.#held = nothing
    this.#push(rest)
  }

  /** Feeds the bytes to the decoder in chunks of random size. */
  #push(bytes: Buffer): boolean {
    const { codec, random } = this.#options
    let sent = true
    for (let at = 0; at < bytes.length;) {
      const end = at + (random.happens(0.7) ? bytes.length - at : random.between(1, bytes.length - at))
      const error = this.#decoder.push(Buffer.from(bytes.subarray(at, end)), (kind, payload) => {
        const decoded = codec.decode(kind, payload)
        if (Result.isFailure(decoded)) return decoded.failure
        sent = this.#deliver(decoded.success) && sent
        return undefined
      })
      if (error !== undefined) return this.#reset(error)
      at = end
    }
    return sent
  }

  #reset(error: WireError): boolean {
    const { noise, onViolation, onReset } = this.#options
    // A flipped bit may be detected late: a corrupt length makes the decoder wait for the next message.
    if (noise.garbled === 0 && !this.#mayLag) onViolation(`an intact message was rejected: ${error.message}`)
    onReset()
    this.#decoder = new FrameDecoder(maxFrameBytes)
    this.#held = nothing
    return true
  }

  /** Whether a bit may have been flipped on this link. */
  #mayLag = false

  expectNoise(): void {
    this.#mayLag = true
  }
}

export const layer = (options: Options): Layer.Layer<Transport> =>
  Layer.succeed(
    Transport,
    Transport.of({
      join: Effect.fnUntraced(function*(self, receive) {
        const connection = yield* options.network.join(self, receive)
        const later = yield* FiberSet.makeRuntime<never, void, never>()
        const links = new Map<string, Link>()
        const linkTo = (to: string): Link => {
          const known = links.get(to) ?? new Link(options, (envelope) => connection.send(to, envelope))
          links.set(to, known)
          return known
        }
        const send: Connection["send"] = (to, envelope) => {
          options.onSend(to, envelope)
          const link = linkTo(to)
          if (options.noise.garbled > 0) link.expectNoise()
          const sent = link.send(envelope)
          if (link.isWaiting) later(Effect.andThen(Effect.sleep(3), Effect.sync(() => link.flush())))
          return sent
        }
        return { ...connection, send }
      })
    })
  )
