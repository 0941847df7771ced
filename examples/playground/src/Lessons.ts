/** The engine's golden test scripts, offered as lessons. */
const scripts: Readonly<Record<string, string>> = import.meta.glob("../../../packages/raft/test/scripts/*/*.txt", {
  query: "?raw",
  import: "default",
  eager: true
})

export interface Lesson {
  readonly topic: string
  readonly title: string
  readonly script: string
}

export const lessons: ReadonlyArray<Lesson> = Object.entries(scripts).map(([path, script]) => {
  const [topic = "", file = ""] = path.split("/").slice(-2)
  return { topic, title: file.replace(/\.txt$/, "").replaceAll("-", " "), script }
}).sort((left, right) => left.topic.localeCompare(right.topic) || left.title.localeCompare(right.title))
