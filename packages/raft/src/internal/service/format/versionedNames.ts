/** The names of a command's versions in the log: `Charge`, `Charge@2`, and so on. */

export const nameOf = (tag: string, version: number): string => version === 1 ? tag : `${tag}@${version}`

export const splitName = (name: string): readonly [tag: string, version: number] => {
  const [, tag = name, version = 1] = /^(.*)@(\d+)$/s.exec(name) ?? []
  return [tag, Number(version)]
}
