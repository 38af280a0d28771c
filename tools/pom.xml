<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0" xmlns:xsi="http://www.w3.org/2001/XMLSchema-instance"
         xsi:schemaLocation="http://maven.apache.org/POM/4.0.0 http://maven.apache.org/xsd/maven-4.0.0.xsd">
  <modelVersion>4.0.0</modelVersion>
  <parent>
    <groupId>dev.mosey</groupId>
    <artifactId>mosey</artifactId>
    <version>0.5.0</version>
    <relativePath>../pom.xml</relativePath>
  </parent>
  <artifactId>mosey-tools</artifactId>
  <name>Mosey tools</name>
  <description>The command-line tools. They call any node over HTTP and do not depend on Pekko.</description>

  <dependencies>
    <dependency><groupId>dev.mosey</groupId><artifactId>mosey-protocol</artifactId></dependency>
    <!-- Terminal support for mon. It uses stty, so it needs no native code. -->
    <dependency><groupId>org.jline</groupId><artifactId>jline-terminal</artifactId></dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <!-- Builds the native front end if a C compiler is installed. Without it, the tools start more slowly. -->
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-antrun-plugin</artifactId>
        <executions>
          <execution>
            <id>front</id>
            <phase>generate-resources</phase>
            <goals><goal>run</goal></goals>
            <configuration>
              <target>
                <taskdef file="${compile-c.task}"/>
                <compile-c><arg line="sh src/main/c/build-if-possible target/native"/></compile-c>
              </target>
            </configuration>
          </execution>
          <execution>
            <id>sanitized-front</id>
            <phase>generate-test-resources</phase>
            <goals><goal>run</goal></goals>
            <configuration>
              <skip>${skipTests}</skip>
              <target>
                <taskdef file="${compile-c.task}"/>
                <compile-c>
                  <arg line="gcc -std=c11 -O1 -g -fsanitize=address,undefined -fno-sanitize-recover=all -static-libasan -static-libubsan"/>
                  <arg line="-o target/native/sanitized-front src/main/c/front.c src/main/c/spread.c ../node/keeper/sanitizer-options.c"/>
                </compile-c>
              </target>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.codehaus.mojo</groupId>
        <artifactId>exec-maven-plugin</artifactId>
        <executions>
          <execution>
            <id>json-keys</id>
            <phase>generate-sources</phase>
            <goals><goal>exec</goal></goals>
            <configuration>
              <executable>${java.home}/bin/java</executable>
              <sourceRoot>${project.build.directory}/generated-sources/keys</sourceRoot>
              <arguments>
                <argument>-XX:TieredStopAtLevel=1</argument>
                <argument>-classpath</argument>
                <classpath/>
                <argument>src/build/GenerateKeys.java</argument>
                <argument>${project.build.directory}/generated-sources/keys</argument>
              </arguments>
            </configuration>
          </execution>
        </executions>
      </plugin>
      <plugin>
        <groupId>org.apache.maven.plugins</groupId>
        <artifactId>maven-enforcer-plugin</artifactId>
        <executions>
          <execution>
            <id>layers</id>
            <phase>process-test-classes</phase>
            <goals><goal>enforce</goal></goals>
            <configuration>
              <rules>
                <bannedDependencies>
                  <message>Tools speak HTTP and start fast: no Pekko, no store, nothing of the node.</message>
                  <excludes>
                    <exclude>dev.mosey</exclude>
                    <exclude>org.apache.pekko</exclude>
                    <exclude>org.rocksdb</exclude>
                    <exclude>ch.qos.logback</exclude>
                  </excludes>
                  <includes>
                    <include>dev.mosey:mosey-protocol</include>
                  </includes>
                </bannedDependencies>
              </rules>
            </configuration>
          </execution>
        </executions>
      </plugin>
    </plugins>
  </build>
</project>
