/**
 * Ranks the results of a search. The guide comes first, unless the whole query is the name of an entry in the API
 * reference. Titles and queries that may be names therefore get extra terms, which match exactly. Their prefix
 * `#entry:` is longer than the six edits that a fuzzy match allows, so that no ordinary word matches them.
 *
 * VitePress sends these functions to the browser as text, so they cannot use anything outside their own bodies.
 */
export const miniSearch = {
  options: {
    /** A query has no field. */
    tokenize: (text: string, field?: string): Array<string> => {
      const words = text.split(/[\n\r\p{Z}\p{P}]+/u)
      const name = /^\s*([\w.]+)(\(\))?\s*$/.exec(text)?.[1]
      if (name === undefined) return words
      if (field === undefined) return [...words, `#entry:${name}`]
      if (field !== "title") return words
      // A single word in lower case, such as "backup", is a topic.
      const spellings = [name, name.slice(name.lastIndexOf(".") + 1)].flatMap((each) =>
        /\.|[a-z][A-Z]/.test(each) ? [each, each.toLowerCase()] : /[A-Z]/.test(each) ? [each] : []
      )
      return [...words, ...new Set(spellings.map((each) => `#entry:${each}`))]
    },
    processTerm: (term: string): string => term.startsWith("#") ? term : term.toLowerCase()
  },
  searchOptions: {
    prefix: (term: string): boolean => !term.startsWith("#"),
    fuzzy: (term: string): number | false => !term.startsWith("#") && 0.2,
    /** Of equal names, a module ranks above an export, and an export above a member. */
    boostDocument: (id: string, term: string): number => {
      if (!term.startsWith("#")) return id.startsWith("/guide/") ? 10 : 1
      if (!id.startsWith("/api/")) return 1
      return !id.includes("#api-") ? 100_000 : id.includes("--") ? 1000 : 10_000
    }
  }
}
