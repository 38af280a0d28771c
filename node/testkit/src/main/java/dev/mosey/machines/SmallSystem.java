package dev.mosey.machines;

import java.nio.file.Path;
import java.util.Map;

/**
 * Builds a system for {@link Machine#withSystem} from this machine's basic commands. Needs a merged
 * /usr.
 */
public final class SmallSystem {
  private static final String SCRIPT =
      """
      set -eu; umask 022; mkdir -p "$0"; cd "$0"
      mkdir -p usr/bin usr/sbin usr/local/bin etc opt
      for name in sh bash awk basename cat chmod cmp cp cut date dirname env find getconf grep \\
          head hostname id install ln ls mkdir mktemp mount mv nohup readlink rm sed seq setpriv \\
          setsid sleep sort stat tail timeout touch tr true uname wc; do
        cp -L /usr/bin/$name usr/bin
      done
      cp -L /sbin/ldconfig usr/sbin
      { ldd usr/bin/*; ldconfig -p | grep -E 'lib(dl|gcc_s|m|pthread|rt|stdc..|z)[.]so[.]'; } |
        grep -o '[[:space:]]/[^ ]*' | sort -u | while read -r library; do
          install -D "$library" "usr${library#/usr}"
        done
      cp -a --parents /usr/lib/locale/C.* /etc/passwd /etc/group /etc/hosts .
      """;

  private SmallSystem() {}

  /** Creates the system, runs a script in its root directory, and returns that directory. */
  public static Path create(Path root, String script) {
    new Shell(root, root.getParent(), Map.of()).run("sh", "-c", SCRIPT + script, root.toString());
    return root;
  }
}
