package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"
)

func main() {
	ctx := context.Background()
	pool, err := newPool(ctx)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println("ok started")
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		var result string
		if err := pool.QueryRow(ctx, "SELECT request($1)", input.Text()).Scan(&result); err != nil {
			fmt.Printf("error %q\n", err)
		} else {
			fmt.Println("ok", result)
		}
	}
}
