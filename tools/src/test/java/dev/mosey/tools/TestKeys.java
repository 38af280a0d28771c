package dev.mosey.tools;

import dev.mosey.protocol.key.KeyMaterial;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyStore;

/** Cluster's keys, made by the JDK's own tool. */
public final class TestKeys {
  public static final char[] PASSWORD = "secret".toCharArray();

  /** Each takes a JVM to make, and no test needs more that differ. */
  private static final KeyStore[] MADE = new KeyStore[4];

  private static int given;

  private TestKeys() {}

  /** A key pair in a store of its own, another one than the three before it. */
  public static synchronized KeyStore store() {
    int turn = given++ % MADE.length;
    if (MADE[turn] == null) {
      MADE[turn] = make();
    }
    return MADE[turn];
  }

  private static KeyStore make() {
    try {
      Path file = Files.createTempDirectory("mosey-key").resolve("k.p12");
      Process made =
          new ProcessBuilder(
                  Path.of(System.getProperty("java.home"), "bin", "keytool").toString(),
                  "-J-XX:TieredStopAtLevel=1",
                  "-J-XX:+UseSerialGC",
                  // The store lasts for a moment: stretching its password is most of the work.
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
      if (made.waitFor() != 0) {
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

  /** The same as a cluster's key. */
  public static KeyMaterial material(KeyStore store) {
    try {
      return new KeyMaterial(
          store.getKey("k", PASSWORD).getEncoded(), store.getCertificate("k").getEncoded(), "tok");
    } catch (GeneralSecurityException e) {
      throw new AssertionError(e);
    }
  }

  /** A cluster's key, as {@link #store} gives them. */
  public static KeyMaterial material() {
    return material(store());
  }
}
