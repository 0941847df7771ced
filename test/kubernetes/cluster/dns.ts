/** Stands in for CoreDNS. It answers from the real EndpointSlices, caches answers and denials, and forwards nothing. */
import { createSocket } from "node:dgram"
import { gateway } from "./network.ts"
import type { View } from "./View.ts"

const cacheSeconds = 30
const headerLength = 12

const lookUp = (view: View, name: string): ReadonlyArray<string> => {
  const [, host, service, namespace] = /^(?:([^.]+)\.)?([^.]+)\.([^.]+)\.svc\.cluster\.local$/.exec(name) ?? []
  if (service === undefined || namespace === undefined) return []
  return view.endpointsOf(service, namespace)
    .filter(({ conditions, hostname }) => conditions.ready && (host === undefined || host === hostname))
    .flatMap(({ addresses }) => addresses)
}

/** Reads the question of a query (RFC 1035, §4.1.2). */
const questionOf = (query: Buffer) => {
  const labels: Array<string> = []
  let at = headerLength
  for (let length; (length = query.readUInt8(at++)) > 0; at += length) {
    labels.push(query.toString("latin1", at, at + length))
  }
  const bytes = query.subarray(headerLength, at + 4)
  return { name: labels.join(".").toLowerCase(), isForIPv4: query.readUInt16BE(at) === 1, bytes }
}

export const serveDns = (view: View): void => {
  const cache = new Map<string, { readonly ips: ReadonlyArray<string>; readonly expiresAt: number }>()
  const cached = (name: string) => {
    const old = cache.get(name)
    if (old !== undefined && Date.now() < old.expiresAt) return old.ips
    const ips = lookUp(view, name)
    cache.set(name, { ips, expiresAt: Date.now() + cacheSeconds * 1000 })
    return ips
  }
  const socket = createSocket("udp4", (query, from) => {
    const { bytes, isForIPv4, name } = questionOf(query)
    const ips = cached(name)
    const answers = isForIPv4 ? ips : []
    const flags = [0x85, ips.length > 0 ? 0x80 : 0x83]
    const header = [...query.subarray(0, 2), ...flags, 0, 1, 0, answers.length, 0, 0, 0, 0]
    const record = [0xc0, headerLength, 0, 1, 0, 1, 0, 0, 0, cacheSeconds, 0, 4]
    const records = answers.flatMap((ip) => [...record, ...ip.split(".").map(Number)])
    socket.send(Buffer.from([...header, ...bytes, ...records]), from.port, from.address)
  })
  socket.bind(53, gateway)
}
