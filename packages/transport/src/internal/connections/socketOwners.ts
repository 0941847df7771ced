/** Finds the user at the other end of a local TCP connection, in the socket tables of Linux. */
import { Buffer } from "node:buffer"
import { open } from "node:fs/promises"
import { isIPv4 } from "node:net"
import { endianness } from "node:os"
import type { Address } from "../../Address.ts"

/** A user ID, `closed` if no process holds the socket any more, or `unknown` if no readable table lists it. */
export type Owner = number | "closed" | "unknown"

/** About 400,000 sockets. Later rows are not read. */
const maxTableBytes = 64 * 1024 * 1024

/** The kernel may skip a row if other sockets close during the read. */
const maxReads = 3

/** A table prints each 32-bit word of an address in the machine's byte order. */
const printed = (bytes: Buffer, port: number): string => {
  const words = endianness() === "LE" ? Buffer.from(bytes).swap32() : bytes
  return `${words.toString("hex")}:${port.toString(16).padStart(4, "0")}`.toUpperCase()
}

const bytesOfIPv6 = (host: string): Buffer => {
  // `URL` turns a dotted suffix into groups, but accepts no zone.
  const normal = new URL(`http://[${host.replace(/%.*/, "")}]`).hostname.slice(1, -1)
  const [head = "", tail = ""] = normal.split("::").map((part) =>
    part.split(":").map((group) => group.padStart(4, "0")).join("")
  )
  return Buffer.from(head + tail.padStart(32 - head.length, "0"), "hex")
}

const mappedPrefix = bytesOfIPv6("::ffff:0:0").subarray(0, 12)

/** The spellings of an address. Either end of an IPv4 connection may be an IPv6 socket with a mapped address. */
const spellingsOf = ({ host, port }: Address): ReadonlyArray<string> => {
  const bytes = bytesOfIPv6(isIPv4(host) ? `::ffff:${host}` : host)
  const isMapped = bytes.subarray(0, 12).equals(mappedPrefix)
  return (isMapped ? [bytes, bytes.subarray(12)] : [bytes]).map((each) => printed(each, port))
}

/** Captures a row's two addresses, its user and its inode. */
const row = /^ *\d+: (\S+ \S+)(?: +\S+){4} +(\d+) +\S+ +(\d+)/gm

/** Passes each row to `isDone`, until that returns true. */
const scan = async (path: string, isDone: (addresses: string, owner: Owner) => boolean): Promise<void> => {
  const file = await open(path)
  try {
    const buffer = Buffer.alloc(64 * 1024)
    let rest = ""
    for (let total = 0; total < maxTableBytes;) {
      const { bytesRead } = await file.read(buffer, 0, buffer.length, null)
      if (bytesRead === 0) return
      total += bytesRead
      const text = rest + buffer.toString("latin1", 0, bytesRead)
      const end = text.lastIndexOf("\n") + 1
      rest = text.slice(end)
      for (const [, addresses = "", user, inode] of text.slice(0, end).matchAll(row)) {
        // A closed socket has no inode, and may be listed as root's.
        if (isDone(addresses, inode === "0" ? "closed" : Number(user))) return
      }
    }
  } finally {
    await file.close()
  }
}

interface Lookup {
  readonly keys: ReadonlyArray<string>
  readonly resolve: (owner: Owner) => void
  reads: number
}

/** Runs one read at a time. All lookups that arrive during a read share the next one. */
export class SocketOwners {
  readonly #tables: ReadonlyArray<string>
  #waiting: Array<Lookup> = []
  #isReading = false

  constructor(tables: ReadonlyArray<string> = ["/proc/self/net/tcp", "/proc/self/net/tcp6"]) {
    this.#tables = tables
  }

  /** The owner of the socket at `from` that is connected to `to`. Both hosts are IP addresses. */
  find(from: Address, to: Address): Promise<Owner> {
    return new Promise((resolve) => {
      const targets = spellingsOf(to)
      const keys = spellingsOf(from).map((source, index) => `${source} ${targets[index]}`)
      this.#waiting.push({ keys, resolve, reads: 0 })
      if (!this.#isReading) void this.#readWhileWaiting()
    })
  }

  async #readWhileWaiting(): Promise<void> {
    this.#isReading = true
    while (this.#waiting.length > 0) {
      const lookups = new Set(this.#waiting)
      this.#waiting = []
      await this.#read(lookups)
      for (const lookup of lookups) {
        if (++lookup.reads < maxReads) this.#waiting.push(lookup)
        else lookup.resolve("unknown")
      }
    }
    this.#isReading = false
  }

  /** Resolves and removes the lookups that it finds. */
  async #read(lookups: Set<Lookup>): Promise<void> {
    const byKey = new Map([...lookups].flatMap((lookup) => lookup.keys.map((key) => [key, lookup] as const)))
    const isDone = (addresses: string, owner: Owner) => {
      const lookup = byKey.get(addresses)
      if (lookup !== undefined && lookups.delete(lookup)) lookup.resolve(owner)
      return lookups.size === 0
    }
    for (const table of this.#tables) {
      // An unreadable table lists no socket. A kernel without IPv6 has no second table.
      if (lookups.size > 0) await scan(table, isDone).catch(() => {})
    }
  }
}
