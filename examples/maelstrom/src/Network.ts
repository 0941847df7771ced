/**
 * Reads and writes Maelstrom messages, one per line.
 *
 *     a line ──► receive ──┬─ has a listener ──► the listener for its type
 *                          └─ has none       ──► an error reply, if the sender expects a reply
 *
 * A malformed line gets a `malformedRequest` reply if it has a message ID, and is logged otherwise. It never stops the
 * node.
 */
import { Context, Effect, type Scope } from "effect"
import * as ErrorReply from "./ErrorReply.ts"
import * as Message from "./Message.ts"
import * as Request from "./Request.ts"

export type Listener = (message: Message.Message) => void

/** The output buffer limits. Side-channel messages have a lower limit, so they cannot starve other messages. */
const maxWaitingBytes = { message: 64 * 1024 * 1024, note: 32 * 1024 * 1024 }

type Kind = keyof typeof maxWaitingBytes

export class Network extends Context.Service<Network, {
  /** Receives a line. Never throws. */
  readonly receive: (line: string) => void
  /** Sets this node's ID. Messages to other IDs are ignored afterwards. */
  readonly claim: (name: string) => void
  /** Registers the listener for a message type until the scope closes. Each type has one listener. */
  readonly listen: (type: string, listener: Listener) => Effect.Effect<void, never, Scope.Scope>
  /** Sends a message. `false` means that it was not sent; `true` does not guarantee delivery. */
  readonly send: (message: Message.Message, kind?: Kind) => boolean
  /** Replies to a message, if it expects a reply. */
  readonly reply: (to: Message.Message, body: Message.Body) => void
}>()("example/maelstrom/Network") {}

export interface Options {
  /** Writes a line. Returns `false` without writing if more than `maxWaitingBytes` are buffered. */
  readonly write: (line: string, maxWaitingBytes: number) => boolean
  /** Logs a warning for the operator. */
  readonly warn: (message: string) => void
}

/** The request types that a running node handles. During startup, these requests get `temporarilyUnavailable`. */
const expected: ReadonlyArray<string> = ["init", ...Request.types]

export const make = ({ warn, write }: Options): Network["Service"] => {
  const listeners = new Map<string, Listener>()
  let name: string | undefined

  const send = (message: Message.Message, kind: Kind = "message"): boolean =>
    write(Message.print(message), maxWaitingBytes[kind])

  const reply = (to: Message.Message, body: Message.Body): void => {
    const id = Message.idOf(to.body)
    if (id !== undefined) send({ src: to.dest, dest: to.src, body: { ...body, in_reply_to: id } })
  }

  const receive = (line: string): void => {
    const message = Message.parse(line)
    if (message === undefined) return warn(`invalid message: ${line.slice(0, 200)}`)
    if (name !== undefined && message.dest !== name) return warn(`${name} received a message for ${message.dest}`)
    const header = Message.headerOf(message.body)
    if (header === undefined) {
      return reply(message, ErrorReply.make("malformedRequest", "a body must have a type and integer IDs"))
    }
    // This node sends no requests, so a reply must be for an earlier process with the same ID.
    if (header.in_reply_to !== undefined) return
    const listener = listeners.get(header.type)
    if (listener !== undefined) return listener(message)
    const code = expected.includes(header.type) ? "temporarilyUnavailable" : "notSupported"
    reply(message, ErrorReply.make(code, `no listener for ${header.type}`))
  }

  return Network.of({
    receive,
    claim: (claimed) => {
      name = claimed
    },
    listen: (type, listener) =>
      Effect.acquireRelease(
        Effect.sync(() => void listeners.set(type, listener)),
        () => Effect.sync(() => void listeners.delete(type))
      ),
    send,
    reply
  })
}
