//! Recognises processes of another architecture, such as those of amd64 images on Apple silicon.

/// A command line as it would be without an emulator. Rosetta and QEMU put their own path before it, and usually that of the
/// program: `/rosetta/rosetta /usr/sbin/haproxy haproxy -W`.
pub fn native<'w, 'a>(words: &'w [&'a str]) -> &'w [&'a str] {
    fn name(path: &str) -> &str {
        path.rsplit('/').next().unwrap_or(path)
    }
    let is_emulator =
        |name: &str| ["rosetta", "qemu-x86_64", "qemu-aarch64"].iter().any(|start| name.starts_with(start));
    match words {
        [first, path, own, ..] if is_emulator(name(first)) && name(path) == name(own) => &words[2..],
        [first, _, ..] if is_emulator(name(first)) => &words[1..],
        _ => words,
    }
}

/// The same for words that are separated by spaces.
pub fn native_line(line: &str) -> String {
    native(&Vec::from_iter(line.split(' '))).join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_emulator_and_its_copy_of_the_path_are_removed() {
        for (line, meant) in [
            ("/rosetta/rosetta /usr/sbin/haproxy haproxy -W", "haproxy -W"),
            ("/run/rosetta/rosetta /bin/python3 /bin/python3 /bin/patroni a.yml", "/bin/python3 /bin/patroni a.yml"),
            ("/usr/bin/qemu-x86_64-static /bin/etcd --name a", "/bin/etcd --name a"),
            ("sh sh rosetta", "sh sh rosetta"),
        ] {
            assert_eq!(native_line(line), meant);
        }
    }
}
