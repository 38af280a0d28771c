package dev.mosey.deploy;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A live job resumes on a file system that caches file sizes. Needs root and sshfs. */
@Tag("long")
class NetworkFileSystemIT {
  /** Mounts {@code server} at {@code client}, with an SFTP server in place of a remote host. */
  private static final String MOUNT =
      """
      cd "$0"; mkdir -m 777 server client
      printf '#!/bin/sh\\nexec /usr/lib/openssh/sftp-server\\n' >sftp; chmod +x sftp
      options=allow_other,attr_timeout=600,ssh_command=$PWD/sftp
      sshfs -o $options x:$PWD/server client >/dev/null 2>&1
      """;

  /** Leaves the client with the size that the file had before the job's last write. */
  private static final String CACHE_STALE_SIZE =
      """
      cd "$0"; cp -p server/out whole; : >server/out
      cat client/out; stat --cached=never client/out
      cp -p whole server/out; stat -c 'cached size %s' client/out
      """;

  @Test
  void staleCachedSizeDoesNotBlockMigration() throws IOException {
    try (Installation host = new Installation();
        LiveProcess job = new LiveProcess()) {
      assumeThat(host.run("sh", "-c", "command -v sshfs && [ $(id -u) = 0 ]").status()).isZero();
      Path folder = job.folder();
      host.run("sh", "-ec", MOUNT, folder.toString()).ok();
      try {
        job.start("exec 5>client/out; echo 1 >&5; ready; echo 2 >&5; cat client/out")
            .checkpointAndExit();
        assertThat(host.run("sh", "-ec", CACHE_STALE_SIZE, folder.toString()).ok().out())
            .contains("cached size 0");

        assertThat(job.restore("beta")).isEqualTo("up");
        assertThat(job.finish()).isEqualTo("1\n2\n");
      } finally {
        host.run("umount", "--lazy", folder.resolve("client").toString());
      }
    }
  }
}
