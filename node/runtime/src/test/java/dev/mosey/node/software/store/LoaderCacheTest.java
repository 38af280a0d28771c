package dev.mosey.node.software.store;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class LoaderCacheTest {
  @Test
  void keepsThePrecedenceOfLocallyInstalledLibraries() {
    String listing =
        """
        4 libs found in cache
        \tlibz.so.1 (libc6,x86-64) => /lib64/libz.so.1
        \tlibv.so (libc6,x86-64, hwcap: "x86-64-v3") => /opt/v/glibc-hwcaps/x86-64-v3/libv.so
        \tlibblas.so.3 (libc6,x86-64) => /usr/local/lib/libblas.so.3
        \tlibblas.so.3 (libc6,x86-64) => /lib64/libblas.so.3
        """;
    assertThat(LoaderCache.directories(listing))
        .containsExactly("/usr/local/lib", "/lib64", "/opt/v");
  }
}
