package dev.mosey.tools;

import dev.mosey.protocol.key.KeyMaterial;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;

/** Generates cluster keys for tests with keytool. */
public final class TestKeys {
  public static final char[] PASSWORD = "secret".toCharArray();

  /**
   * Keys are reused because generating one starts a JVM, and no test needs more than four distinct
   * keys.
   */
  private static final KeyStore[] CACHE = new KeyStore[4];

  private static int issuedCount;

  private TestKeys() {}

  /** Returns a key store with one key pair, which differs from the previous three returned. */
  public static synchronized KeyStore store() {
    int index = issuedCount++ % CACHE.length;
    if (CACHE[index] == null) {
      CACHE[index] = generate();
    }
    return CACHE[index];
  }

  private static KeyStore generate() {
    try {
      Path file = Files.createTempDirectory("mosey-key").resolve("k.p12");
      Process keytool =
          new ProcessBuilder(
                  Path.of(System.getProperty("java.home"), "bin", "keytool").toString(),
                  "-J-XX:TieredStopAtLevel=1",
                  "-J-XX:+UseSerialGC",
                  // Password stretching would dominate the run time, and the store is temporary.
                  "-J-Dkeystore.pkcs12.keyPbeIterationCount=1",
                  "-J-Dkeystore.pkcs12.certPbeIterationCount=1",
                  "-J-Dkeystore.pkcs12.macIterationCount=1",
                  "-genkeypair",
                  "-alias",
                  "k",
                  "-keyalg",
                  "EC",
                  "-dname",
                  "CN=mosey",
                  "-keystore",
                  file.toString(),
                  "-storepass",
                  "secret",
                  "-storetype",
                  "PKCS12")
              .redirectErrorStream(true)
              .redirectOutput(ProcessBuilder.Redirect.DISCARD)
              .start();
      if (keytool.waitFor() != 0) {
        throw new AssertionError("keytool failed");
      }
      KeyStore store = KeyStore.getInstance(file.toFile(), PASSWORD);
      Files.delete(file);
      Files.delete(file.getParent());
      return store;
    } catch (IOException | InterruptedException | GeneralSecurityException e) {
      throw new AssertionError(e);
    }
  }

  /** Converts a key store to a cluster key. */
  public static KeyMaterial material(KeyStore store) {
    try {
      return new KeyMaterial(
          store.getKey("k", PASSWORD).getEncoded(), store.getCertificate("k").getEncoded(), "tok");
    } catch (GeneralSecurityException e) {
      throw new AssertionError(e);
    }
  }

  /** Returns the next key from {@link #store} as a cluster key. */
  public static KeyMaterial material() {
    return material(store());
  }
}
