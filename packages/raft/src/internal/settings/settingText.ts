/**
 * Decides which text of a setting a message may show. A typing mistake in an env file can move a secret into the name
 * or the value of any variable.
 */

/** Spells out the characters that a terminal would hide, such as `<U+FEFF>`. */
export const visible = (name: string): string =>
  name.replaceAll(/[^!-~]/g, (each) => `<U+${each.charCodeAt(0).toString(16).toUpperCase().padStart(4, "0")}>`)

/** Whether an unknown name consists of short words. A line that lacks its `=` is split at a secret's Base64 padding. */
export const isPlainName = (name: string): boolean => name.split("_").every((word) => /^[a-z]{0,20}\d?$/i.test(word))

/** The name of a secret whose line has become part of this value, after a lost line break or an unclosed quote. */
export const swallowedSecret = (value: string): string | undefined =>
  /RAFT_TCP_(?:(?:OTHER_?|CLIENT_?)?SECRET(?:_?FILE)?|TLS_KEY)(?=[\s=:])/i.exec(value)?.[0]

/** Whether an invalid value looks like a random token, or includes the assignment of an application's credential. */
export const mayBeSecret = (value: string): boolean =>
  /^[\w+/-]{16,}=*$/m.test(value) || /(?:SECRET|KEY|TOKEN|PASSWORD|URL)\w*\s*[=:]/.test(value)
