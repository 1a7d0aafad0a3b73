// Uploads a file or a folder, prints its URL, lists the pins, and removes the new pin.  It needs Go 1.22.
//
//	PINFOLD_SERVER=https://pins.example.com PINFOLD_KEY=... go run upload.go PATH
package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"mime/multipart"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"strings"
)

type pin struct{ ID, CID, Name, URL string }

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func call(method, path, contentType string, body io.Reader, result any) {
	request := must(http.NewRequest(method, os.Getenv("PINFOLD_SERVER")+path, body))
	request.Header.Set("Authorization", "Bearer "+os.Getenv("PINFOLD_KEY"))
	request.Header.Set("Content-Type", contentType)
	reply := must(http.DefaultClient.Do(request))
	defer reply.Body.Close()
	if reply.StatusCode >= 300 {
		log.Fatalf("%d: %s", reply.StatusCode, must(io.ReadAll(reply.Body)))
	}
	if result != nil {
		must(result, json.NewDecoder(reply.Body).Decode(result))
	}
}

// A folder is sent as its files, each named by its path.
func addFiles(form *multipart.Writer, path, name string) error {
	if !must(os.Stat(path)).IsDir() {
		file := must(os.Open(path))
		defer file.Close()
		part, err := form.CreateFormFile("file", url.PathEscape(name))
		if err == nil {
			_, err = io.Copy(part, file)
		}
		return err
	}
	for _, child := range must(os.ReadDir(path)) {
		if strings.HasPrefix(child.Name(), ".") {
			continue
		}
		if err := addFiles(form, filepath.Join(path, child.Name()), name+"/"+child.Name()); err != nil {
			return err
		}
	}
	return nil
}

func main() {
	path := must(filepath.Abs(os.Args[1]))
	name := filepath.Base(path)
	body, writer := io.Pipe()
	form := multipart.NewWriter(writer)
	go func() {
		err := addFiles(form, path, name)
		if err == nil {
			err = form.Close()
		}
		writer.CloseWithError(err)
	}()
	var made pin
	call("POST", "/v1/add?name="+url.QueryEscape(name), form.FormDataContentType(), body, &made)
	fmt.Println("uploaded", cmp.Or(made.URL, made.CID))

	for query := (url.Values{"limit": {"100"}}); ; {
		var page struct {
			Pins []pin
			Next string
		}
		call("GET", "/v1/pins?"+query.Encode(), "", nil, &page)
		for _, listed := range page.Pins {
			fmt.Println("pin", listed.CID, listed.Name)
		}
		if page.Next == "" {
			break
		}
		query.Set("cursor", page.Next)
	}

	call("DELETE", "/v1/pins/"+made.ID, "", nil, nil)
	fmt.Println("removed", made.ID)
}
