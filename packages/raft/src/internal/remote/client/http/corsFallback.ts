/**
 * CORS fallback for cross-origin requests from a browser.
 *
 * Before sending JSON cross-origin, a browser sends a preflight request. `ClientRoute` handles preflights, but a custom
 * route that only handles `POST` does not. Plain text needs no preflight, so the client falls back to that content
 * type. The client cannot distinguish a failed preflight from a lost response, so the server may receive a request
 * twice: once as JSON and once as plain text.
 */

const types = ["application/json", "text/plain"] as const

/** The server rejected the content type, so it did not read the request. */
const unsupportedType = 415

/** Returns whether this code runs in a page or one of its workers, and the URL is cross-origin. */
const isCrossOrigin = (url: string): boolean => {
  const origin: unknown = Reflect.get(Object(Reflect.get(globalThis, "location")), "origin")
  return typeof origin === "string" && /^https?:/i.test(url) && !`${url}/`.toLowerCase().startsWith(`${origin}/`)
}

export const make = () => {
  /** The URLs that have accepted plain text. */
  const plain = new Set<string>()

  const requestCrossOrigin = async <Reply extends { readonly status: number }>(
    url: string,
    send: (type: string) => Promise<Reply>
  ): Promise<Reply> => {
    const [first, second] = plain.has(url) ? [types[1], types[0]] : types
    const response = send(first)
    const isRejected = await response.then(({ status }) => status === unsupportedType, () => true)
    if (!isRejected) return response
    const other = await send(second).catch(() => undefined)
    if (other === undefined || other.status === unsupportedType) return response
    if (second === types[1]) plain.add(url)
    else plain.delete(url)
    return other
  }

  /** Sends a request with a content type that the server accepts. `send` makes one attempt with the given type. */
  const request = <Reply extends { readonly status: number }>(
    url: string,
    send: (type: string) => Promise<Reply>
  ): Promise<Reply> => isCrossOrigin(url) ? requestCrossOrigin(url, send) : send(types[0])
  return { request }
}
