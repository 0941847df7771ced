/**
 * Shares the notes of a transport among the parts of a node. The first byte of a note names the part that it is for.
 */
import type { Notes } from "../../../Transport.ts"

/** Numbers that nodes of other versions know. Never give one to another part. Earlier versions use 1. */
const channels = { commands: 2, clients: 3, operators: 4, leaders: 5, states: 6, events: 7 } as const

export type Channel = keyof typeof channels

/** Returns the notes of one part. Without `notes`, nothing is sent and nothing arrives. */
export const share = (notes: Notes | undefined): (channel: Channel) => Notes => {
  const listeners = new Map<number, Parameters<Notes["listen"]>[0]>()
  notes?.listen((note, from, isClient) => listeners.get(note[0] ?? 0)?.(note.subarray(1), from, isClient))
  return (channel) => {
    const number = channels[channel]
    return {
      send: (to, body) => {
        if (notes === undefined) return false
        const note = new Uint8Array(1 + body.length)
        note[0] = number
        note.set(body, 1)
        return notes.send(to, note)
      },
      isReadBy: (node) => notes?.isReadBy?.(node) !== false,
      isArriving: (node) => notes?.isArriving?.(node) === true,
      listen: (receive) => void listeners.set(number, receive)
    }
  }
}
