/** Host name matching for URLs and `Host` headers. */

/** Returns a URL's host name, normalized as browsers do. */
export const hostOf = (url: string): string | undefined => URL.canParse(url) ? new URL(url).hostname : undefined

/** Whether a `Host` header matches one of the allowed names. Always true if `names` is undefined. */
export const isAllowedHost = (names: ReadonlyArray<string> | undefined, header: string | undefined): boolean =>
  names === undefined || names.some((name) => hostOf(`http://${name}`) === hostOf(`http://${header}`))
