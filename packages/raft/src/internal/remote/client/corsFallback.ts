/**
 * Sends the requests of a page to another site than its own.
 *
 * Before a browser sends JSON to another site, it asks that site for permission (CORS). `ClientRoute` answers the
 * question. A route that a program has written by hand, for `POST` alone, does not. Browsers send plain text without a
 * question, so a page tries that next.
 */

const types = ["application/json", "text/plain"] as const

/** The server does not accept the type of the body, so it has not read the request. */
const unsupportedType = 415

/** Tells whether this program is a page, or a worker of one, and the URL belongs to another site. */
const isForeign = (url: string): boolean => {
  const origin: unknown = Reflect.get(Object(Reflect.get(globalThis, "location")), "origin")
  return typeof origin === "string" && /^https?:/i.test(url) && !`${url}/`.toLowerCase().startsWith(`${origin}/`)
}

export const make = () => {
  /** The URLs that have answered plain text. */
  const plain = new Set<string>()

  const askForeign = async <Reply extends { readonly status: number }>(
    url: string,
    send: (type: string) => Promise<Reply>
  ): Promise<Reply> => {
    const [first, second] = plain.has(url) ? [types[1], types[0]] : types
    const answer = send(first)
    const isRefused = await answer.then(({ status }) => status === unsupportedType, () => true)
    if (!isRefused) return answer
    const other = await send(second).catch(() => undefined)
    if (other === undefined || other.status === unsupportedType) return answer
    if (second === types[1]) plain.add(url)
    else plain.delete(url)
    return other
  }

  /** Makes a request with the type for its body that the server accepts. `send` sends it with one type. */
  const ask = <Reply extends { readonly status: number }>(
    url: string,
    send: (type: string) => Promise<Reply>
  ): Promise<Reply> => isForeign(url) ? askForeign(url, send) : send(types[0])
  return { ask }
}
